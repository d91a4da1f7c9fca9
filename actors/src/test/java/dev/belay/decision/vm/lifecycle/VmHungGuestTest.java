package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.FAILOVER_DISARMED;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.NicModel;
import dev.belay.model.spec.NicSpec;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class VmHungGuestTest {
    private static final HealthCheck CHECK =
            new HealthCheck(
                    HealthCheck.Type.TCP, Optional.of(80), Optional.empty(), 20, 60, true, 2);
    private static final GuestProblem HANG = CHECK.hang("silent");
    private static final Vm VM =
            Vm.create(
                            Samples.vmWithMirroredDisk()
                                    .spec()
                                    .withNics(
                                            List.of(
                                                    new NicSpec(
                                                            "br0",
                                                            "52:54:00:00:00:01",
                                                            Optional.empty(),
                                                            NicModel.VIRTIO,
                                                            false)))
                                    .withHealthCheck(Optional.of(CHECK)),
                            DesiredState.RUNNING,
                            Epoch.NONE)
                    .withGrantedEpoch(Samples.EPOCH_8)
                    .withUpToDateDisksOn(ALPHA);
    private static final VmState.Present RUNNING = new VmState.Running(VM, ALPHA_REPLICA);
    private static final VmAction KILL = new VmAction.StopReplica(ALPHA_REPLICA, true);

    /** Sends the same report twice, as the coordinator's polling does. */
    private static boolean restarts(
            VmState state, VmDecisionContext context, GuestProblem problem) {
        return restartsAfter(Duration.ofSeconds(2), state, context, problem);
    }

    private static boolean restartsAfter(
            Duration delay, VmState state, VmDecisionContext context, GuestProblem problem) {
        var input = new VmInput.GuestHealthReported(ALPHA_REPLICA, Optional.of(problem));
        var first =
                (Decision.Accepted<VmEvent, VmAction>) VmStateMachine.decide(state, context, input);
        assertThat(first.actions()).doesNotContain(KILL);
        var reported = Samples.applyEvents(state, first.events());
        var later = new VmDecisionContext(context.at().plus(delay), "witness", context.view());
        var second = VmStateMachine.decide(reported, later, input);
        if (!(second instanceof Decision.Accepted<VmEvent, VmAction> accepted)) {
            return false;
        }
        VmDecisionInvariants.check(reported, input, accepted);
        return accepted.actions().contains(KILL);
    }

    private static VmEvent failover(boolean byHealthCheck) {
        return new VmEvent.FailoverEnded(
                NOW,
                new Failover(
                        1,
                        "a cause",
                        ALPHA,
                        Optional.of(ALPHA),
                        NOW,
                        Optional.of(NOW),
                        List.of(),
                        byHealthCheck));
    }

    private static HealthCheck earlierCheck(int port, int timeoutSeconds) {
        return new HealthCheck(
                HealthCheck.Type.TCP,
                Optional.of(port),
                Optional.empty(),
                timeoutSeconds,
                60,
                true,
                2);
    }

    private static VmState syncing(PairPurpose purpose) {
        return new VmState.Syncing(VM, ALPHA_REPLICA, BETA_REPLICA, SyncStage.firstFor(purpose), 0);
    }

    @Test
    void restartsAloneInLockstepAndDuringADiskSync() {
        assertThat(
                        List.of(
                                RUNNING,
                                new VmState.Lockstep(
                                        VM.withUpToDateDisksOn(ALPHA, Samples.BETA),
                                        ALPHA_REPLICA,
                                        BETA_REPLICA),
                                syncing(PairPurpose.MIRROR)))
                .allMatch(state -> restarts(state, BOTH_SERVERS_UP, HANG));
    }

    @Test
    void neverRestartsDuringMigrationBackupOrUplinkFailure() {
        var view = BOTH_SERVERS_UP.view();
        var withoutUplink =
                view.withServer(
                        view.server(ALPHA)
                                .orElseThrow()
                                .withComponents(
                                        List.of(
                                                new Component(
                                                        Component.Kind.UPLINK,
                                                        "br0",
                                                        Component.Health.FAILED,
                                                        ""))));
        assertThat(restarts(RUNNING, new VmDecisionContext(NOW, "witness", withoutUplink), HANG))
                .isFalse();
        assertThat(restarts(syncing(PairPurpose.MIGRATION), BOTH_SERVERS_UP, HANG)).isFalse();
        assertThat(
                        restarts(
                                new VmState.Running(
                                        VM.withJobs(
                                                List.of(
                                                        new DiskJob(
                                                                DiskJob.Kind.BACKUP,
                                                                ALPHA_REPLICA,
                                                                NOW))),
                                        ALPHA_REPLICA),
                                BOTH_SERVERS_UP,
                                HANG))
                .isFalse();
        assertThat(restarts(RUNNING, FAILOVER_DISARMED, HANG)).isFalse();
    }

    @Test
    void ignoresDoubtsAndVerdictsOfAnEarlierCheck() {
        assertThat(restarts(RUNNING, BOTH_SERVERS_UP, CHECK.doubt("silent"))).isFalse();
        assertThat(restarts(RUNNING, BOTH_SERVERS_UP, earlierCheck(8080, 20).hang("silent")))
                .isFalse();
        assertThat(restarts(RUNNING, BOTH_SERVERS_UP, earlierCheck(80, 15).hang("silent")))
                .isFalse();
    }

    @Test
    void delayedReportsThatArriveTogetherRestartNothing() {
        assertThat(restartsAfter(Duration.ofMillis(100), RUNNING, BOTH_SERVERS_UP, HANG)).isFalse();
    }

    @Test
    void otherFailoversDoNotResetTheLimit() {
        var state = Samples.applyEvents(RUNNING, List.of(failover(true), failover(true)));
        state = Samples.applyEvents(state, Collections.nCopies(20, failover(false)));
        assertThat(restarts(state, BOTH_SERVERS_UP, HANG)).isFalse();
    }

    @Test
    void limitAppliesFor24Hours() {
        var restart = failover(true);
        var twice = Samples.applyEvents(RUNNING, List.of(restart, restart));
        assertThat(restarts(Samples.applyEvents(RUNNING, List.of(restart)), BOTH_SERVERS_UP, HANG))
                .isTrue();
        assertThat(restarts(twice, BOTH_SERVERS_UP, HANG)).isFalse();
        assertThat(
                        restarts(
                                twice,
                                new VmDecisionContext(
                                        NOW.plus(Duration.ofHours(25)),
                                        "witness",
                                        BOTH_SERVERS_UP.view()),
                                HANG))
                .isTrue();
    }
}
