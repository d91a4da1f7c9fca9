package dev.belay.decision.status;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * The predicted outcome for one VM if a given node failed now.
 *
 * @param server the server that would run the VM afterward, if any
 * @param secondCopyServer the best server for the VM's disk mirror or lockstep secondary afterward,
 *     if any
 * @param recoveryMs the duration of the slowest recent failover of the same kind, plus an allowance
 *     if the VM must wait for other VMs to boot; empty if there was no such failover, or if the VM
 *     would neither restart nor fail over to its lockstep secondary
 * @param explanation a user-facing description of the VM's resulting state
 */
public record VmForecast(
        VmName vm,
        Outcome outcome,
        Optional<ServerName> server,
        @WireName("copyOn") Optional<ServerName> secondCopyServer,
        @WireName("afterMs") Optional<Long> recoveryMs,
        String explanation) {
    public enum Outcome {
        /** The VM stays down until an operator acts. */
        STAYS_DOWN,
        /** The VM pauses until the cluster has a quorum again, or until its hung disk responds. */
        @WireName("STANDS_STILL")
        PAUSES,
        /** The VM boots again, usually on another server. */
        @WireName("BOOTS")
        RESTARTS,
        /** The lockstep secondary takes over, without a reboot. */
        TAKEN_OVER,
        /** The VM keeps running on its server, but loses its mirror or secondary. */
        @WireName("RUNS_ON")
        KEEPS_RUNNING
    }
}
