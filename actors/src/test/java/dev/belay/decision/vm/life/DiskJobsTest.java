package dev.belay.decision.vm.life;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BOTH;
import static dev.belay.decision.Samples.EMPTYING_ALPHA;
import static dev.belay.decision.Samples.EMPTYING_BETA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.PROOF;
import static dev.belay.decision.Samples.RESTARTING_ALPHA;
import static dev.belay.decision.Samples.RIGHT;
import static dev.belay.decision.Samples.SECONDARY;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmHistory;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiskJobsTest {
    private static final VmInput TICK = new VmInput.Tick();
    private static final VmInput STOP = new VmInput.Stop(false);
    private static final DiskJob JOB = new DiskJob(DiskJob.Kind.BACKUP, SECONDARY, AT);
    private static final VmInput HOLD = new VmInput.HoldDisks(JOB);
    private static final VmState.Present MIRRORED =
            new VmState.Running(
                    Samples.copied().at(Samples.E8).mirroredBy(SECONDARY).newestOn(ALPHA), RIGHT);
    private static final VmState.Present LOCKSTEP =
            new VmState.Lockstep(
                    Samples.paired().at(Samples.E8).newestOn(ALPHA, BETA), RIGHT, SECONDARY);

    private static VmState.Present after(VmState.Present before, Context now, VmInput... inputs) {
        VmState state = before;
        for (var input : inputs) {
            if (VmLife.decide(state, now, input)
                    instanceof Decision.Accepted<VmEvent, VmAction> accepted) {
                VmRules.check(state, input, accepted);
                for (var event : accepted.events()) {
                    state = VmHistory.apply(state, event);
                }
            }
        }
        return (VmState.Present) state;
    }

    private static VmState.Present growing(VmState.Present state) {
        return (VmState.Present) VmHistory.apply(state, new VmEvent.DiskGrowthBegan(AT));
    }

    private static void assertWaits(
            String name, VmState.Present state, Context now, VmInput change) {
        var waiting = after(state, now, HOLD, change, TICK, TICK);
        assertThat(waiting).as(name).hasSameClassAs(state);
        assertThat(VmPending.pending(waiting)).contains(new VmAction.CheckDiskJob(JOB));
        assertThat(Explanation.of(waiting, now.view()))
                .contains(name + " is waiting for the backup");
        assertThat(DiskHolds.refusal(waiting, now.view()).orElseThrow()).contains(name);
        assertThat(after(waiting, now, new VmInput.DiskJobOver(JOB), TICK))
                .as(name)
                .doesNotHaveSameClassAs(state);
    }

    @Test
    void everyPlannedChangeWaitsForAJobAndRefusesTheNext() {
        assertWaits("migration", MIRRORED, BOTH, new VmInput.Move(BETA));
        assertWaits("migration", MIRRORED, EMPTYING_ALPHA, TICK);
        assertWaits("migration", MIRRORED, RESTARTING_ALPHA, TICK);
        assertWaits("evacuation", MIRRORED, EMPTYING_BETA, TICK);
        assertWaits("level change", MIRRORED, BOTH, new VmInput.Protect(Level.SYSTEM));
        assertWaits("disk resize", growing(MIRRORED), BOTH, TICK);
        assertWaits("shutdown", MIRRORED, BOTH, STOP);
        assertWaits("migration", LOCKSTEP, EMPTYING_BETA, TICK);
        assertWaits("level change", LOCKSTEP, BOTH, new VmInput.Protect(Level.RESTART));
        assertWaits("disk resize", growing(LOCKSTEP), BOTH, TICK);
        assertWaits("shutdown", LOCKSTEP, BOTH, STOP);
    }

    @Test
    void aKillOvertakesAWaitingStop() {
        for (var state : List.of(MIRRORED, LOCKSTEP)) {
            var killed = after(state, BOTH, HOLD, STOP, new VmInput.Stop(true));
            assertThat(killed).isInstanceOf(VmState.Stopping.class);
            assertThat(killed.vm().jobs()).isEmpty();
        }
    }

    @Test
    void aFailureIsHandledAsWithoutTheJob() {
        for (var failure :
                List.of(
                        new VmInput.FenceProved(ALPHA, I2, PROOF),
                        new VmInput.PartnerLost(RIGHT, SECONDARY, "silent"))) {
            assertThat(after(MIRRORED, BOTH, HOLD, failure))
                    .isEqualTo(after(MIRRORED, BOTH, failure))
                    .isNotEqualTo(MIRRORED);
            assertThat(after(LOCKSTEP, BOTH, HOLD, failure)).isInstanceOf(VmState.GoingSolo.class);
        }
    }

    @Test
    void aVmLeavesUnhealthyHardwareAtOnce() {
        var failing =
                new Component(Component.Kind.MEMORY, "dimm0", Component.Health.FAILED, "errors");
        var now =
                Samples.context(
                        Samples.view(ALPHA, I2, 8192).withComponents(List.of(failing)),
                        Samples.view(BETA, I1, 4096));
        assertThat(after(MIRRORED, now, HOLD, TICK)).isInstanceOf(VmState.Pairing.class);
    }

    @Test
    void aVmThatFailsWhileItsStopWaitsStaysOff() {
        for (var failure :
                List.of(
                        new VmInput.FenceProved(ALPHA, I2, PROOF),
                        new VmInput.ReplicaGone(RIGHT, VmInput.Cause.DIED, "crashed"))) {
            assertThat(after(MIRRORED, BOTH, HOLD, STOP, failure))
                    .isInstanceOf(VmState.Stopped.class);
        }
    }

    @Test
    void aVmGetsAMirrorWhileItsMigrationWaits() {
        var hold = new VmInput.HoldDisks(new DiskJob(DiskJob.Kind.BACKUP, RIGHT, AT));
        var syncing =
                after(
                        new VmState.Running(Samples.copied(), RIGHT),
                        EMPTYING_ALPHA,
                        hold,
                        TICK,
                        new VmInput.Reserved(BETA, I1, Samples.E8),
                        TICK);
        assertThat(((VmState.Copying) syncing).purpose()).isEqualTo(PairPurpose.MIRROR);
    }

    @Test
    void theLateEndOfAnEarlierJobReleasesNothing() {
        var earlier = new DiskJob(JOB.kind(), SECONDARY, AT.minusSeconds(1));
        assertThat(after(MIRRORED, BOTH, HOLD, HOLD, new VmInput.DiskJobOver(earlier)).vm().jobs())
                .containsExactly(JOB);
    }
}
