package dev.belay.bench.scale;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairOperations;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/** A stub that rejects all replication requests. A simulated VM has no state to replicate. */
final class UnsupportedReplication implements PairOperations {
    private static <T> CompletionStage<T> unsupported() {
        return CompletableFuture.failedFuture(
                new HypervisorException("This server cannot run a VM in lockstep", true));
    }

    @Override
    public CompletionStage<PairAddress> prepareSecondary(
            ReplicaId secondary,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec spec,
            DiskHistory diskHistory) {
        return unsupported();
    }

    @Override
    public CompletionStage<List<Timing>> sync(
            ReplicaId primary,
            ReplicaId secondary,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progress) {
        return unsupported();
    }

    @Override
    public CompletionStage<Void> awaitSync(ReplicaId secondary, ReplicaId primary) {
        return unsupported();
    }

    @Override
    public CompletionStage<List<Timing>> goSolo(ReplicaId winner, ReplicaId loser) {
        return unsupported();
    }

    @Override
    public CompletionStage<Void> borrowDisks(ReplicaId primary, ReplicaId mirror) {
        return unsupported();
    }

    @Override
    public boolean onPeerSilent(ReplicaId replica) {
        return true;
    }

    @Override
    public void onCoordinatorContact(ReplicaId replica) {}

    @Override
    public void onLockstepCommitted(ReplicaId replica, ReplicaId peer) {}

    @Override
    public boolean isClaimingOnFaultyDisk(ReplicaId replica) {
        return false;
    }

    @Override
    public boolean isPaused(ReplicaId replica) {
        return false;
    }

    @Override
    public boolean vouchesFor(ReplicaId replica, ReplicaId peer) {
        return false;
    }

    @Override
    public void onVouchedByPeer(ReplicaId replica, ReplicaId peer, long deadline) {}

    @Override
    public void holdCheckpoints(ReplicaId primary, Runnable onHeld) {
        onHeld.run();
    }

    @Override
    public void keepAliveForNodeRestart(Incarnation incarnation, Duration extension) {}

    @Override
    public boolean isInRestartGracePeriod(ReplicaId replica) {
        return false;
    }

    @Override
    public CompletionStage<PairAddress> prepareConversion(VmAction.PrepareConversion command) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException());
    }

    @Override
    public CompletionStage<Void> convert(
            VmAction.StartConversion command, BiConsumer<SyncStage, Integer> progress) {
        return CompletableFuture.failedFuture(new UnsupportedOperationException());
    }
}
