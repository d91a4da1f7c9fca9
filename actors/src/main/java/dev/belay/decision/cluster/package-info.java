/** Pure logic for cluster-wide state, and the coordinator's view of the servers. */
@NullMarked
package dev.belay.decision.cluster;

import org.jspecify.annotations.NullMarked;
