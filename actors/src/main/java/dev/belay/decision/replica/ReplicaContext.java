package dev.belay.decision.replica;

import java.util.Optional;

/**
 * What a server sees at the moment in which one of its replicas is told something.
 *
 * @param hasValidLease whether the server holds a live lease for its incarnation
 * @param isRunning whether the hypervisor has the replica among those that run; looked at only for a
 *     {@link dev.belay.decision.VmAction.ReplicaQuery}
 * @param problem what is wrong with its guest, for people; likewise
 */
public record ReplicaContext(boolean hasValidLease, boolean isRunning, Optional<String> problem) {}
