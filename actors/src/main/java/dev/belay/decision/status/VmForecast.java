package dev.belay.decision.status;

import dev.belay.model.WireName;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Optional;

/**
 * What would become of one VM if a node died now.
 *
 * @param server the one that would run it then; empty: none
 * @param secondCopyServer the server that would be asked first to keep its next second copy; empty: none
 * @param recoveryMs the longest that such a failover has taken in this cluster; empty: there was none,
 *     or the VM would not notice
 * @param explanation its state then, in plain words
 */
public record VmForecast(
        VmName vm,
        Outcome outcome,
        Optional<ServerName> server,
        @WireName("copyOn") Optional<ServerName> secondCopyServer,
        @WireName("afterMs") Optional<Long> recoveryMs,
        String explanation) {
    public enum Outcome {
        /** The VM does not run until somebody does something. */
        STAYS_DOWN,
        /** The VM pauses, as all others do, until a majority of the voting nodes is back. */
        STANDS_STILL,
        /** The VM boots on another server. */
        BOOTS,
        /** Another server goes on with it, with the same memory. */
        TAKEN_OVER,
        /** The VM runs on where it is, and loses its second copy. */
        RUNS_ON
    }
}
