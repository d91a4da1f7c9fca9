package dev.belay.bench.scale;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairOperations;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/**
 * A stub that rejects all requests to replicate a VM to another server, because a simulated VM has
 * no state.
 */
final class UnsupportedReplication implements PairOperations {
    private static <T> CompletionStage<T> unsupported() {
        return CompletableFuture.failedFuture(
                new HypervisorException("This server cannot run a VM in lockstep", true));
    }

    @Override
    public CompletionStage<PairAddress> prepareSecondary(
            RunRight secondary,
            RunRight primary,
            PairPurpose purpose,
            VmSpec spec,
            DiskHistory diskHistory) {
        return unsupported();
    }

    @Override
    public CompletionStage<List<Timing>> sync(
            RunRight primary,
            RunRight secondary,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progress) {
        return unsupported();
    }

    @Override
    public CompletionStage<Void> awaitLockstep(RunRight secondary, RunRight primary) {
        return unsupported();
    }

    @Override
    public CompletionStage<List<Timing>> goSolo(RunRight winner, RunRight loser) {
        return unsupported();
    }

    @Override
    public CompletionStage<Void> borrowDisks(RunRight primary, RunRight mirror) {
        return unsupported();
    }

    @Override
    public CompletionStage<Void> forceCheckpoint(RunRight primary, RunRight secondary) {
        return unsupported();
    }

    @Override
    public boolean onPeerSilent(RunRight replica) {
        return true;
    }

    @Override
    public void setProtectionLevel(RunRight replica, ProtectionLevel level) {}

    @Override
    public void onLockstepCommitted(RunRight replica, RunRight peer) {}

    @Override
    public boolean isPaused(RunRight replica) {
        return false;
    }

    @Override
    public boolean vouchesFor(RunRight replica, RunRight peer) {
        return false;
    }

    @Override
    public void extendByPeer(RunRight replica, RunRight peer, long deadline) {}

    @Override
    public void extendForNodeRestart(Incarnation incarnation, Duration extension) {}

    @Override
    public boolean isInRestartGracePeriod(RunRight replica) {
        return false;
    }
}
