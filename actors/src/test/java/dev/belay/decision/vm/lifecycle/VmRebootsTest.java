package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.NOW;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.capacity.CapacityForecast;
import dev.belay.decision.capacity.CapacityForecast.Shortfall;
import dev.belay.decision.status.ObservedClusterBuilder;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.status.VmForecast;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.spec.ProtectionLevel;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Reboots a lockstep VM, whose shutdown cannot begin at once. */
class VmRebootsTest {
    private static final VmDecisionContext CONTEXT =
            new VmDecisionContext(NOW, "alpha", Samples.BOTH_SERVERS_UP.view(), List.of(), true);

    private VmState.Present state = Samples.runningWithMirror();

    private void apply(VmInput input) {
        if (VmStateMachine.decide(state, CONTEXT, input)
                instanceof Decision.Accepted<VmEvent, VmAction> accepted) {
            state = (VmState.Present) Samples.applyEvents(state, accepted.events());
        }
    }

    @BeforeEach
    void requestReboot() {
        apply(new VmInput.SetProtectionLevel(ProtectionLevel.SYSTEM));
        apply(new VmInput.ConversionConfirmed(state.vm().epoch()));
        apply(new VmInput.Reboot(false));
        assertThat(state).isInstanceOf(VmState.Lockstep.class);
    }

    private void finishShutdown() {
        apply(new VmInput.CheckpointsHeld(ALPHA_REPLICA));
        apply(new VmInput.ConversionConfirmed(state.vm().epoch()));
        assertThat(state).isInstanceOf(VmState.Stopping.class);
        apply(new VmInput.ReplicaGone(ALPHA_REPLICA, VmInput.Cause.STOPPED, "stopped on request"));
    }

    @Test
    void vmStartsAgainWithoutAnotherRequest() {
        finishShutdown();

        assertThat(state).isInstanceOf(VmState.Starting.class);
        assertThat(state.vm().pairingAttempts().failures()).as("the second copy's delay").isZero();
    }

    @Test
    void pendingRebootIsShownAsAReboot() {
        assertThat(VmCondition.of(state, CONTEXT.view())).isEqualTo(VmCondition.REBOOTING);
        assertThat(VmExplanation.of(state, CONTEXT.view()))
                .startsWith("About to reboot")
                .endsWith("belay vm reboot web --kill");
    }

    @Test
    void whatIfStillCountsOnLockstep() {
        var cluster = new ObservedClusterBuilder().withVms(state);
        assertThat(cluster.forecastLossOf(ALPHA).vmForecasts())
                .extracting(VmForecast::outcome)
                .containsExactly(VmForecast.Outcome.TAKEN_OVER);

        assertThat(cluster.withFencedServer(GAMMA).forecastLossOf(BETA).vmForecasts())
                .as("without quorum")
                .extracting(VmForecast::vm)
                .containsExactly(state.name());
    }

    @Test
    void capacityForecastStillCountsBothInstances() {
        var cluster = new ObservedClusterBuilder().build().view();
        var large = ObservedClusterBuilder.sharedDiskVm("large", GAMMA, 8000, 0);

        assertThat(CapacityForecast.shortfalls(cluster, List.of(large))).isEmpty();
        assertThat(CapacityForecast.shortfalls(cluster, List.of(large, state)))
                .extracting(Shortfall::vm)
                .containsExactly(large.name());
    }

    @Test
    void laterStopWinsEvenOverALateCancellation() {
        apply(new VmInput.Stop(false));
        apply(new VmInput.CancelReboot());
        finishShutdown();

        assertThat(state).isInstanceOf(VmState.Stopped.class);
    }

    @Test
    void startAndSecondRebootChangeNothing() {
        apply(new VmInput.Start());
        apply(new VmInput.Reboot(false));
        finishShutdown();

        assertThat(state).isInstanceOf(VmState.Starting.class);
    }

    @Test
    void resetOvertakesThePendingReboot() {
        apply(new VmInput.Reboot(true));

        assertThat(state)
                .isInstanceOfSatisfying(
                        VmState.Stopping.class, stopping -> assertThat(stopping.kill()).isTrue());
        assertThat(state.vm().shouldRun()).isTrue();
    }

    @Test
    void canceledRebootLeavesTheGuestInLockstep() {
        apply(new VmInput.CancelReboot());
        apply(new VmInput.CheckpointsHeld(ALPHA_REPLICA));

        assertThat(state).isInstanceOf(VmState.Lockstep.class);
        assertThat(state.vm().shouldRun()).isTrue();
    }

    @Test
    void guestThatPowersItselfOffMeanwhileStartsAgain() {
        apply(new VmInput.LockstepGuestPoweredOff(ALPHA_REPLICA));

        assertThat(state).isInstanceOf(VmState.Stopping.class);
        assertThat(state.vm().shouldRun()).isTrue();
    }

    @Test
    void revertReplacesTheRebootAndStartsTheVm() {
        apply(new VmInput.Revert(state.spec(), state.spec()));

        assertThat(state.vm().isRebootPending()).isFalse();
        assertThat(state.vm().intent().revert().orElseThrow().startAfterRevert()).isTrue();
    }
}
