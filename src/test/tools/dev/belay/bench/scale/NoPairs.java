package dev.belay.bench.scale;

import dev.belay.decision.CopyStage;
import dev.belay.decision.Past;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.Level;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.VmSpec;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairWork;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/** Each VM of a simulated server runs there alone: nothing of it can be copied. */
final class NoPairs implements PairWork {
    private static <T> CompletionStage<T> refused() {
        return CompletableFuture.failedFuture(
                new HypervisorException("This server cannot run a VM in lockstep", true));
    }

    @Override
    public CompletionStage<PairAddress> prepareSecondary(
            RunRight secondary, RunRight primary, PairPurpose purpose, VmSpec spec, Past past) {
        return refused();
    }

    @Override
    public CompletionStage<List<Timing>> raise(
            RunRight primary,
            RunRight secondary,
            PairAddress at,
            BiConsumer<CopyStage, Integer> progress) {
        return refused();
    }

    @Override
    public CompletionStage<Void> inLockstep(RunRight secondary, RunRight primary) {
        return refused();
    }

    @Override
    public CompletionStage<List<Timing>> goSolo(RunRight winner, RunRight loser) {
        return refused();
    }

    @Override
    public CompletionStage<Void> borrowDisks(RunRight primary, RunRight holder) {
        return refused();
    }

    @Override
    public CompletionStage<Void> passCheckpoint(RunRight primary, RunRight secondary) {
        return refused();
    }

    @Override
    public boolean partnerSilent(RunRight replica) {
        return true;
    }

    /** A guest that does not exist says nothing that could get out. */
    @Override
    public void levelIs(RunRight replica, Level level) {}

    @Override
    public void lockstepStored(RunRight replica, RunRight partner) {}

    /** What is simulated needs no lease to go on. */
    @Override
    public boolean isPaused(RunRight replica) {
        return false;
    }

    @Override
    public boolean vouchesFor(RunRight replica, RunRight partner) {
        return false;
    }

    @Override
    public void extendByPartner(RunRight replica, RunRight partner, long deadline) {}

    @Override
    public void keepPairs(Incarnation incarnation, Duration longer) {}

    @Override
    public boolean isKept(RunRight replica) {
        return false;
    }
}
