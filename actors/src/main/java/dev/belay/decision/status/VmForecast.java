package dev.belay.decision.status;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.Optional;

/**
 * The predicted outcome for one VM if a given node failed now.
 *
 * @param server the server that would run the VM afterward, if any
 * @param secondCopyServer the best server for the VM's next disk mirror or lockstep secondary, if
 *     any
 * @param recoveryMs the longest time that such a failover has taken in this cluster. Empty if there
 *     has been no such failover, or if the VM would not be interrupted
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
        /**
         * The cluster loses its quorum, so the VM pauses until a majority of the voting nodes is
         * back.
         */
        STANDS_STILL,
        /** The VM boots on another server. */
        BOOTS,
        /** The lockstep secondary takes over, without a reboot. */
        TAKEN_OVER,
        /** The VM keeps running on its server, but loses its mirror or secondary. */
        RUNS_ON
    }
}
