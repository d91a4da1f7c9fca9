package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EVACUATING_ALPHA;
import static dev.belay.decision.Samples.EVACUATING_ALPHA_WITH_RESTART;
import static dev.belay.decision.Samples.EVACUATING_BETA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that planned changes to a VM wait for a running disk job, such as a backup, whereas failure
 * handling does not.
 */
class DiskJobsTest {
    private static final VmInput TICK = new VmInput.Tick();
    private static final VmInput GRACEFUL_STOP = new VmInput.Stop(false);
    private static final DiskJob JOB = new DiskJob(DiskJob.Kind.BACKUP, BETA_REPLICA, NOW);
    private static final VmInput BEGIN_JOB = new VmInput.BeginDiskJob(JOB);
    private static final VmState.Present MIRRORED =
            new VmState.Running(
                    Samples.vmWithMirroredDisk()
                            .withGrantedEpoch(Samples.EPOCH_8)
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA),
                    ALPHA_REPLICA);
    private static final VmState.Present LOCKSTEP =
            new VmState.Lockstep(
                    Samples.lockstepVm()
                            .withGrantedEpoch(Samples.EPOCH_8)
                            .withUpToDateDisksOn(ALPHA, BETA),
                    ALPHA_REPLICA,
                    BETA_REPLICA);

    private static VmState.Present stateAfter(
            VmState.Present before, VmDecisionContext context, VmInput... inputs) {
        VmState state = before;
        for (var input : inputs) {
            if (VmStateMachine.decide(state, context, input)
                    instanceof Decision.Accepted<VmEvent, VmAction> accepted) {
                VmDecisionInvariants.check(state, input, accepted);
                for (var event : accepted.events()) {
                    state = VmEventHandler.apply(state, event);
                }
            }
        }
        return (VmState.Present) state;
    }

    private static VmState.Present withResizeInProgress(VmState.Present state) {
        return (VmState.Present) VmEventHandler.apply(state, new VmEvent.DiskGrowthBegan(NOW));
    }

    private static void assertChangeWaitsForJob(
            String changeName, VmState.Present state, VmDecisionContext context, VmInput change) {
        var waiting = stateAfter(state, context, BEGIN_JOB, change, TICK, TICK);
        assertThat(waiting).as(changeName).hasSameClassAs(state);
        assertThat(VmPendingActions.pendingActions(waiting))
                .contains(new VmAction.CheckDiskJob(JOB));
        assertThat(VmExplanation.of(waiting, context.view()))
                .contains(changeName + " is waiting for the backup");
        assertThat(DiskJobConflicts.jobRejectionReason(waiting, context.view()).orElseThrow())
                .contains(changeName);
        assertThat(stateAfter(waiting, context, new VmInput.DiskJobFinished(JOB), TICK))
                .as(changeName)
                .doesNotHaveSameClassAs(state);
    }

    @Test
    void plannedChangeWaitsForRunningJobAndBlocksNewJobs() {
        assertChangeWaitsForJob("migration", MIRRORED, BOTH_SERVERS_UP, new VmInput.Migrate(BETA));
        assertChangeWaitsForJob("migration", MIRRORED, EVACUATING_ALPHA, TICK);
        assertChangeWaitsForJob("migration", MIRRORED, EVACUATING_ALPHA_WITH_RESTART, TICK);
        assertChangeWaitsForJob("evacuation", MIRRORED, EVACUATING_BETA, TICK);
        assertChangeWaitsForJob(
                "level change",
                MIRRORED,
                BOTH_SERVERS_UP,
                new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
        assertChangeWaitsForJob(
                "disk resize", withResizeInProgress(MIRRORED), BOTH_SERVERS_UP, TICK);
        assertChangeWaitsForJob("shutdown", MIRRORED, BOTH_SERVERS_UP, GRACEFUL_STOP);
        assertChangeWaitsForJob("migration", LOCKSTEP, EVACUATING_BETA, TICK);
        assertChangeWaitsForJob(
                "level change",
                LOCKSTEP,
                BOTH_SERVERS_UP,
                new VmInput.SetProtectionLevel(ProtectionLevel.RESTART));
        assertChangeWaitsForJob(
                "disk resize", withResizeInProgress(LOCKSTEP), BOTH_SERVERS_UP, TICK);
        assertChangeWaitsForJob("shutdown", LOCKSTEP, BOTH_SERVERS_UP, GRACEFUL_STOP);
    }

    @Test
    void forcedStopDoesNotWaitForJob() {
        for (var state : List.of(MIRRORED, LOCKSTEP)) {
            var killed =
                    stateAfter(
                            state,
                            BOTH_SERVERS_UP,
                            BEGIN_JOB,
                            GRACEFUL_STOP,
                            new VmInput.Stop(true));
            assertThat(killed).isInstanceOf(VmState.Stopping.class);
            assertThat(killed.vm().jobs()).isEmpty();
        }
    }

    /** In {@code GoingSolo}, the surviving lockstep replica prepares to run alone. */
    @Test
    void jobDoesNotDelayFailureHandling() {
        for (var failure :
                List.of(
                        new VmInput.FenceProved(ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF),
                        new VmInput.PeerLost(ALPHA_REPLICA, BETA_REPLICA, "no heartbeat"))) {
            assertThat(stateAfter(MIRRORED, BOTH_SERVERS_UP, BEGIN_JOB, failure))
                    .isEqualTo(stateAfter(MIRRORED, BOTH_SERVERS_UP, failure))
                    .isNotEqualTo(MIRRORED);
            assertThat(stateAfter(LOCKSTEP, BOTH_SERVERS_UP, BEGIN_JOB, failure))
                    .isInstanceOf(VmState.GoingSolo.class);
        }
    }

    @Test
    void jobDoesNotDelayMigrationFromUnhealthyServer() {
        var failedMemory =
                new Component(Component.Kind.MEMORY, "dimm0", Component.Health.FAILED, "errors");
        var context =
                Samples.context(
                        Samples.upServer(ALPHA, INCARNATION_2, 8192)
                                .withComponents(List.of(failedMemory)),
                        Samples.upServer(BETA, INCARNATION_1, 4096));
        assertThat(stateAfter(MIRRORED, context, BEGIN_JOB, TICK))
                .isInstanceOf(VmState.Pairing.class);
    }

    @Test
    void doesNotRestartFailedVmWhileStopIsPending() {
        for (var failure :
                List.of(
                        new VmInput.FenceProved(ALPHA, INCARNATION_2, LEASE_EXPIRY_PROOF),
                        new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.DIED, "crashed"))) {
            assertThat(stateAfter(MIRRORED, BOTH_SERVERS_UP, BEGIN_JOB, GRACEFUL_STOP, failure))
                    .isInstanceOf(VmState.Stopped.class);
        }
    }

    @Test
    void createsMirrorWhileMigrationWaitsForJob() {
        var beginJob =
                new VmInput.BeginDiskJob(new DiskJob(DiskJob.Kind.BACKUP, ALPHA_REPLICA, NOW));
        var syncing =
                stateAfter(
                        new VmState.Running(Samples.vmWithMirroredDisk(), ALPHA_REPLICA),
                        EVACUATING_ALPHA,
                        beginJob,
                        TICK,
                        new VmInput.Reserved(BETA, INCARNATION_1, Samples.EPOCH_8),
                        TICK);
        assertThat(((VmState.Syncing) syncing).purpose()).isEqualTo(PairPurpose.MIRROR);
    }

    @Test
    void lateCompletionOfEarlierJobDoesNotEndCurrentJob() {
        var earlierJob = new DiskJob(JOB.kind(), BETA_REPLICA, NOW.minusSeconds(1));
        assertThat(
                        stateAfter(
                                        MIRRORED,
                                        BOTH_SERVERS_UP,
                                        BEGIN_JOB,
                                        BEGIN_JOB,
                                        new VmInput.DiskJobFinished(earlierJob))
                                .vm()
                                .jobs())
                .containsExactly(JOB);
    }
}
