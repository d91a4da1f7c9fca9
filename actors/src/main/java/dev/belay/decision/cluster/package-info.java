/**
 * Pure logic for cluster-wide state, and the view of the servers on which VM decisions are based.
 */
@NullMarked
package dev.belay.decision.cluster;

import org.jspecify.annotations.NullMarked;
