package dev.belay.bench.scale;

import dev.belay.decision.server.Detour;
import dev.belay.decision.server.Uplink;
import dev.belay.server.Uplinks;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** The uplinks of a server without bridges. */
final class NoUplinks implements Uplinks {
    @Override
    public Set<String> bridges() {
        return Set.of();
    }

    @Override
    public Uplink look(String bridge) {
        throw noBridge(bridge);
    }

    @Override
    public void onNews(Runnable listener) {}

    @Override
    public CompletionStage<List<Detour>> left() {
        return CompletableFuture.completedFuture(List.of());
    }

    @Override
    public CompletionStage<Void> prepare(Detour detour) {
        return none(detour);
    }

    @Override
    public CompletionStage<Void> lead(Detour detour) {
        return none(detour);
    }

    @Override
    public CompletionStage<Void> leadBack(String bridge) {
        return CompletableFuture.failedFuture(noBridge(bridge));
    }

    @Override
    public CompletionStage<Void> lend(Detour detour) {
        return none(detour);
    }

    @Override
    public CompletionStage<Void> endLoan(Detour detour) {
        return none(detour);
    }

    private static CompletionStage<Void> none(Detour detour) {
        return CompletableFuture.failedFuture(noBridge(detour.bridge()));
    }

    private static IllegalArgumentException noBridge(String bridge) {
        return new IllegalArgumentException("A simulated server has no bridge named " + bridge);
    }
}
