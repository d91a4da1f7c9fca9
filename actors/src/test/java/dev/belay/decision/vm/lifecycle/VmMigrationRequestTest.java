package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.model.PairPurpose;
import dev.belay.model.ServerName;
import java.util.List;
import org.junit.jupiter.api.Test;

class VmMigrationRequestTest {
    private static final Running RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);

    private static Decision<VmEvent, VmAction> decide(
            VmState state, VmDecisionContext context, VmInput input) {
        return VmStateMachine.decide(state, context, input);
    }

    private static Accepted<VmEvent, VmAction> assertAccepted(
            VmState state, VmDecisionContext context, VmInput input) {
        var decision = decide(state, context, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static VmState stateAfter(VmState state, VmDecisionContext context, VmInput input) {
        return Samples.applyEvents(state, assertAccepted(state, context, input).events());
    }

    @Test
    void migratesToRequestedServerEvenIfAnotherHasMoreCapacity() {
        var gamma = new ServerName("gamma");
        var context =
                context(
                        upServer(ALPHA, INCARNATION_2, 4096),
                        upServer(BETA, INCARNATION_1, 1024),
                        upServer(gamma, INCARNATION_1, 8192));
        var afterRequest = stateAfter(RUNNING, context, new VmInput.Migrate(BETA));

        var pairing = (Pairing) stateAfter(afterRequest, context, new VmInput.Tick());

        assertThat(pairing.candidate()).isEqualTo(BETA);
        assertThat(pairing.purpose()).isEqualTo(PairPurpose.MIGRATION);
    }

    /** A switchover begins with a forced checkpoint. */
    @Test
    void lockstepVmSwitchesOverWhenSecondaryIsOnTarget() {
        var pair = new Lockstep(lockstepVm(), ALPHA_REPLICA, BETA_REPLICA);
        var afterRequest = stateAfter(pair, BOTH_SERVERS_UP, new VmInput.Migrate(BETA));

        assertThat(assertAccepted(afterRequest, BOTH_SERVERS_UP, new VmInput.Tick()).actions())
                .contains(new VmAction.ForceCheckpoint(ALPHA_REPLICA, BETA_REPLICA, false));
    }

    /** {@code SoloGranted} lets the primary continue without its secondary. */
    @Test
    void lockstepVmDropsSecondaryWhenTargetIsThirdServer() {
        var gamma = new ServerName("gamma");
        var context =
                context(
                        upServer(ALPHA, INCARNATION_2, 4096),
                        upServer(BETA, INCARNATION_1, 4096),
                        upServer(gamma, INCARNATION_1, 4096));
        var afterRequest =
                stateAfter(
                        new Lockstep(lockstepVm(), ALPHA_REPLICA, BETA_REPLICA),
                        context,
                        new VmInput.Migrate(gamma));

        assertThat(assertAccepted(afterRequest, context, new VmInput.Tick()).events())
                .filteredOn(VmEvent.SoloGranted.class::isInstance)
                .singleElement()
                .extracting(event -> ((VmEvent.SoloGranted) event).reason())
                .isEqualTo("migration requested to server gamma");
    }

    @Test
    void rejectsImpossibleMigrationImmediately() {
        var betaFull =
                context(upServer(ALPHA, INCARNATION_2, 4096), upServer(BETA, INCARNATION_1, 1));
        assertThat(decide(RUNNING, betaFull, new VmInput.Migrate(BETA)))
                .isInstanceOfSatisfying(
                        Rejected.class,
                        rejected ->
                                assertThat(rejected.message())
                                        .contains("to server beta", "only 1 MiB"));
        assertThat(
                        decide(
                                new Stopped(vmThatShouldRun()),
                                BOTH_SERVERS_UP,
                                new VmInput.Migrate(BETA)))
                .isInstanceOf(Rejected.class);
        assertThat(decide(RUNNING, BOTH_SERVERS_UP, new VmInput.Migrate(ALPHA)))
                .isInstanceOf(Decision.Ignored.class);
    }

    @Test
    void clearsTargetWhenMigrationCompletesOrIsAbandoned() {
        var afterRequest =
                (Present) stateAfter(RUNNING, BOTH_SERVERS_UP, new VmInput.Migrate(BETA));
        assertThat(afterRequest.vm().migrationTarget()).contains(BETA);
        assertThat(
                        ((Present)
                                        stateAfter(
                                                afterRequest,
                                                BOTH_SERVERS_UP,
                                                new VmInput.Stop(true)))
                                .vm()
                                .migrationTarget())
                .isEmpty();
        assertThat(
                        ((Present)
                                        stateAfter(
                                                afterRequest,
                                                BOTH_SERVERS_UP,
                                                new VmInput.Migrate(ALPHA)))
                                .vm()
                                .migrationTarget())
                .isEmpty();

        var runningOnTarget = new Running(afterRequest.vm(), BETA_REPLICA);
        var event = new VmEvent.VmStabilized(BOTH_SERVERS_UP.at(), BETA_REPLICA.epoch());
        assertThat(((Present) VmEventHandler.apply(runningOnTarget, event)).vm().migrationTarget())
                .isEmpty();

        var onlyAlpha = context(upServer(ALPHA, INCARNATION_2, 4096));
        assertThat(
                        ((Present) stateAfter(afterRequest, onlyAlpha, new VmInput.Tick()))
                                .vm()
                                .migrationTarget())
                .isEmpty();

        var failedRepeatedly =
                new Running(afterRequest.vm().withPairingAttempts(5, List.of()), ALPHA_REPLICA);
        assertThat(
                        ((Present)
                                        stateAfter(
                                                failedRepeatedly,
                                                BOTH_SERVERS_UP,
                                                new VmInput.Tick()))
                                .vm()
                                .migrationTarget())
                .isEmpty();
    }
}
