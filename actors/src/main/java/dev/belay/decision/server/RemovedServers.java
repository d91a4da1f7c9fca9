package dev.belay.decision.server;

import dev.belay.decision.Evidence;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * No failure detector watches a removed server. A VM that still has a replica there would wait for
 * its end forever, and accept no lease expiry as proof meanwhile (safety rule 14).
 */
public final class RemovedServers {
    private RemovedServers() {}

    /** Returns the loss that a VM's question about a removed server reveals, if any. */
    public static Optional<ServerInput.Lost> lossShownBy(
            ServerInput input, ServerState state, boolean isFailoverEnabled, Instant at) {
        if (!(input instanceof ServerInput.QueryIncarnationStatus(_, var incarnation)
                && state instanceof ServerState.Live live
                && live.server().incarnation().equals(incarnation))) {
            return Optional.empty();
        }
        var reason = live.server().name() + " was removed from the cluster";
        return Optional.of(
                new ServerInput.Lost(
                        incarnation,
                        List.of(new Evidence(at, "operator", reason)),
                        1,
                        1,
                        isFailoverEnabled,
                        false,
                        ServerInput.FencingMode.IMMEDIATE,
                        ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID));
    }
}
