package dev.belay.bench.scale;

import dev.belay.decision.server.Uplink;
import dev.belay.decision.server.UplinkFailover;
import dev.belay.server.Uplinks;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** A stub for simulated servers, which have no network bridges and therefore no uplinks. */
final class NoUplinks implements Uplinks {
    @Override
    public Set<String> bridges() {
        return Set.of();
    }

    @Override
    public Uplink inspect(String bridge) {
        throw noBridgeError(bridge);
    }

    @Override
    public void addChangeListener(Runnable listener) {}

    @Override
    public CompletionStage<List<UplinkFailover>> existingFailovers() {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletionStage<Void> prepareReroute(UplinkFailover failover) {
        return reject(failover);
    }

    @Override
    public CompletionStage<Void> rerouteGuests(UplinkFailover failover) {
        return reject(failover);
    }

    @Override
    public CompletionStage<Void> restoreGuestRoute(String bridge) {
        return CompletableFuture.failedFuture(noBridgeError(bridge));
    }

    @Override
    public CompletionStage<Void> lendUplink(UplinkFailover failover) {
        return reject(failover);
    }

    @Override
    public CompletionStage<Void> stopLendingUplink(UplinkFailover failover) {
        return reject(failover);
    }

    private static CompletionStage<Void> reject(UplinkFailover failover) {
        return CompletableFuture.failedFuture(noBridgeError(failover.bridge()));
    }

    private static IllegalArgumentException noBridgeError(String bridge) {
        return new IllegalArgumentException("A simulated server has no bridge named " + bridge);
    }
}
