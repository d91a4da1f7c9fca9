package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Cancels the migration of a guest that follows its disks, which may be too late (rule 24). */
class EscapeCancellationTest {
    private static final VmAction CANCEL = new VmAction.BorrowDisks(ALPHA_REPLICA, BETA_REPLICA);
    private static final VmInput CANCELED =
            new VmInput.SyncFailed(ALPHA_REPLICA, BETA_REPLICA, "aborted");
    private static final VmInput TOO_LATE =
            new VmInput.GuestMemorySent(ALPHA_REPLICA, BETA_REPLICA);

    private VmDecisionContext context = Samples.BOTH_SERVERS_UP;
    private boolean isUpdateFinal = true;
    private VmState state = Samples.runningWithMirror();

    private List<VmAction> apply(VmInput input) {
        var cluster =
                new VmDecisionContext(
                        Samples.NOW, "witness", context.view(), List.of(), isUpdateFinal);
        if (VmStateMachine.decide(state, cluster, input)
                instanceof Decision.Accepted<VmEvent, VmAction> accepted) {
            state = Samples.applyEvents(state, accepted.events());
            return accepted.actions();
        }
        return List.of();
    }

    @BeforeEach
    void beginEscape() {
        apply(new VmInput.DiskFailed(ALPHA_REPLICA, "data", "EIO"));
        apply(new VmInput.Tick());
        assertThat(state).isInstanceOf(VmState.Syncing.class);
    }

    private void cancelForStop() {
        assertThat(apply(new VmInput.Stop(false))).containsExactly(CANCEL);
        assertThat(apply(new VmInput.Tick())).as("a repetition").containsExactly(CANCEL);
    }

    private void cancelForMaintenance() {
        context =
                Samples.context(
                        context.view().server(ALPHA).orElseThrow(),
                        Samples.serverInMaintenance(BETA, BETA_REPLICA.incarnation(), false));
        assertThat(apply(new VmInput.Tick())).containsExactly(CANCEL);
    }

    @Test
    void guestShutsDownOnTheSourceAfterACancellation() {
        cancelForStop();
        apply(CANCELED);

        assertThat(apply(new VmInput.Tick()))
                .contains(new VmAction.StopReplica(ALPHA_REPLICA, false));
    }

    @Test
    void guestShutsDownOnTheTargetIfTheCancellationIsTooLate() {
        cancelForStop();
        apply(TOO_LATE);

        assertThat(apply(new VmInput.SoloStarted(BETA_REPLICA, ALPHA_REPLICA, List.of())))
                .contains(new VmAction.StopReplica(BETA_REPLICA, false));
    }

    @Test
    void guestContinuesOnATargetThatWasBrieflySuspect() {
        var healthy = context;
        context =
                Samples.context(
                        context.view().server(ALPHA).orElseThrow(),
                        Samples.unreachableServer(BETA, BETA_REPLICA.incarnation(), false));
        var refusal =
                new VmInput.ReservationRefused(
                        BETA,
                        BETA_REPLICA.epoch(),
                        RefusalReason.other("currently not responding"));
        assertThat(apply(refusal)).containsExactly(CANCEL);
        cancelForStop();
        assertThat(apply(TOO_LATE)).isEmpty();
        assertThat(VmExplanation.of(state, context.view()))
                .contains("server beta has its disks and is not responding", "stop web --kill");

        context = healthy;
        assertThat(apply(TOO_LATE)).contains(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
    }

    @Test
    void runningGuestIsNotPointedToAnOutdatedCopy() {
        var view =
                Samples.context(
                                context.view().server(ALPHA).orElseThrow(),
                                Samples.unreachableServer(BETA, BETA_REPLICA.incarnation(), false))
                        .view();
        var vm = ((VmState.Present) state).vm().withGuestRunRecorded();

        assertThat(VmExplanation.of(new VmState.Running(vm, ALPHA_REPLICA), view))
                .doesNotContain("--from-outdated-copy");
        assertThat(VmExplanation.of(new VmState.Waiting(vm, List.of()), view))
                .contains("--from-outdated-copy");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void migrationThatBeginsAfterItsCancellationIsCanceledAgain(boolean isStop) {
        if (isStop) {
            cancelForStop();
        } else {
            cancelForMaintenance();
        }
        var address = Samples.MIGRATION_ADDRESS;

        assertThat(apply(new VmInput.SecondaryReady(BETA_REPLICA, address)))
                .containsExactly(
                        new VmAction.StartSync(ALPHA_REPLICA, BETA_REPLICA, address), CANCEL);
    }

    @Test
    void targetNeverResumesAfterACancellationThatAnOlderSourceMayHandle() {
        isUpdateFinal = false;
        apply(new VmInput.Stop(false));

        assertThat(apply(TOO_LATE))
                .contains(new VmAction.StopReplica(ALPHA_REPLICA, true))
                .doesNotHaveAnyElementsOfTypes(VmAction.GoSolo.class);
    }

    @Test
    void maintenanceIsTheRecordedReasonOfItsCancellation() {
        cancelForMaintenance();
        apply(CANCELED);

        assertThat(((VmState.Running) state).vm().pairingAttempts().refusals())
                .singleElement()
                .asString()
                .contains("maintenance");
    }

    @Test
    void guestContinuesOnTheTargetIfMaintenanceBeginsTooLate() {
        cancelForMaintenance();

        assertThat(apply(TOO_LATE)).contains(new VmAction.GoSolo(BETA_REPLICA, ALPHA_REPLICA));
    }
}
