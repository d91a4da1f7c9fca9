/** Pure logic for cluster-wide state, and the cluster view that VM decisions use. */
@NullMarked
package dev.belay.decision.cluster;

import org.jspecify.annotations.NullMarked;
