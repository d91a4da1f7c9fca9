package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.OnPowerOff;
import dev.belay.model.spec.ShutdownPolicy;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests a VM whose guest powers itself off, or is running but unhealthy. */
class VmGuestTest {
    private static final Running RUNNING = new Running(vmThatShouldRun(), ALPHA_REPLICA);
    private static final Lockstep LOCKSTEP =
            new Lockstep(lockstepVm().withGrantedEpoch(EPOCH_8), ALPHA_REPLICA, BETA_REPLICA);
    private static final VmInput POWERED_OFF =
            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.POWERED_OFF, "the guest powered off");

    private static Accepted<VmEvent, VmAction> assertAccepted(VmState state, VmInput input) {
        var decision = VmStateMachine.decide(state, BOTH_SERVERS_UP, input);
        assertThat(decision).as("%s on %s", input, state).isInstanceOf(Accepted.class);
        return (Accepted<VmEvent, VmAction>) decision;
    }

    private static VmState stateAfter(VmState state, VmInput input) {
        return applyEvents(state, assertAccepted(state, input).events());
    }

    private static Vm vmThatRestartsOnPowerOff() {
        return Vm.create(
                        SPEC.withShutdown(new ShutdownPolicy(OnPowerOff.RESTART, 600)),
                        DesiredState.RUNNING,
                        new Epoch(6))
                .withGrantedEpoch(ALPHA_REPLICA.epoch())
                .withGuestRunRecorded();
    }

    @Nested
    class WhenGuestPowersOff {
        @Test
        void vmStaysStoppedAndNoFailureIsCounted() {
            var stopped = stateAfter(RUNNING, POWERED_OFF);

            assertThat(stopped)
                    .isInstanceOfSatisfying(
                            Stopped.class,
                            state -> {
                                assertThat(state.vm().desired()).isEqualTo(DesiredState.STOPPED);
                                assertThat(state.vm().consecutiveFailures()).isZero();
                                assertThat(state.vm().failoverCount()).isZero();
                            });
            assertThat(VmExplanation.of(stopped, BOTH_SERVERS_UP.view()))
                    .startsWith("Stopped at " + NOW + ": the guest powered off.");
        }

        @Test
        void restartsOnUserRequest() {
            var afterStartRequest = stateAfter(poweredOffState(), new VmInput.Start());

            assertThat(VmStateMachine.vmOf(afterStartRequest).shouldRun()).isTrue();
            assertThat(VmStateMachine.vmOf(afterStartRequest).problem()).isEmpty();
        }

        private static VmState poweredOffState() {
            return stateAfter(RUNNING, POWERED_OFF);
        }

        @Test
        void restartsAutomaticallyWhenPolicyIsRestart() {
            var starting =
                    stateAfter(new Running(vmThatRestartsOnPowerOff(), ALPHA_REPLICA), POWERED_OFF);

            assertThat(starting).isInstanceOf(Starting.class);
            assertThat(VmStateMachine.vmOf(starting).failoverCount())
                    .as("a power-off is not a failover")
                    .isZero();
            assertThat(VmStateMachine.vmOf(starting).consecutiveFailures())
                    .as("a power-off does increase the restart backoff")
                    .isEqualTo(1);
        }

        @Test
        void stopsBothLockstepReplicas() {
            var decision =
                    assertAccepted(LOCKSTEP, new VmInput.LockstepGuestPoweredOff(ALPHA_REPLICA));
            var stopping = applyEvents(LOCKSTEP, decision.events());

            assertThat(decision.actions())
                    .containsExactly(
                            new VmAction.StopReplica(BETA_REPLICA, true),
                            new VmAction.StopReplica(ALPHA_REPLICA, true));
            assertThat(stopping).isInstanceOf(Stopping.class);
            assertThat(VmStateMachine.vmOf(stopping).failoverCount()).isZero();
            assertThat(
                            stateAfter(
                                    stopping,
                                    new VmInput.ReplicaGone(
                                            ALPHA_REPLICA, Cause.STOPPED, "killed")))
                    .isInstanceOf(Stopped.class);
        }

        @Test
        void stopsLockstepVmWhenPrimaryHasAlreadyExited() {
            assertThat(stateAfter(LOCKSTEP, POWERED_OFF)).isInstanceOf(Stopped.class);
        }

        /**
         * The secondary's guest may run ahead of the primary's. Only the primary's power-off
         * counts, because only the primary serves clients.
         */
        @Test
        void ignoresPowerOffOfSecondary() {
            assertThat(
                            VmStateMachine.decide(
                                    LOCKSTEP,
                                    BOTH_SERVERS_UP,
                                    new VmInput.LockstepGuestPoweredOff(BETA_REPLICA)))
                    .isInstanceOf(Ignored.class);
        }
    }

    @Nested
    class WhenGuestIsUnhealthy {
        private static final Optional<GuestProblem> PROBLEM =
                Optional.of(GuestProblem.of("disk 'data' is full"));

        @Test
        void recordsProblemOnceAndClearsItOnRecovery() {
            var report = new VmInput.GuestHealthReported(ALPHA_REPLICA, PROBLEM);
            var unhealthy = stateAfter(RUNNING, report);

            assertThat(unhealthy).isInstanceOf(Running.class);
            assertThat(VmExplanation.of(unhealthy, BOTH_SERVERS_UP.view()))
                    .startsWith("Since " + NOW + ": disk 'data' is full. Running on");
            assertThat(VmExplanation.protection(RUNNING, BOTH_SERVERS_UP.view()))
                    .isEqualTo(VmExplanation.Protection.PROTECTED);
            assertThat(VmExplanation.protection(unhealthy, BOTH_SERVERS_UP.view()))
                    .isEqualTo(VmExplanation.Protection.DEGRADED);
            assertThat(VmStateMachine.decide(unhealthy, BOTH_SERVERS_UP, report))
                    .isInstanceOf(Ignored.class);
            assertThat(VmPendingActions.pendingActions(unhealthy))
                    .contains(new VmAction.CheckGuestHealth(ALPHA_REPLICA));

            var recovered =
                    stateAfter(
                            unhealthy,
                            new VmInput.GuestHealthReported(ALPHA_REPLICA, Optional.empty()));
            assertThat(recovered).isEqualTo(RUNNING);
            assertThat(VmPendingActions.pendingActions(recovered))
                    .doesNotContain(new VmAction.CheckGuestHealth(ALPHA_REPLICA));
        }

        @Test
        void ignoresReportFromOtherReplica() {
            assertThat(
                            VmStateMachine.decide(
                                    RUNNING,
                                    BOTH_SERVERS_UP,
                                    new VmInput.GuestHealthReported(BETA_REPLICA, PROBLEM)))
                    .isInstanceOf(Ignored.class);
        }

        @Test
        void reportsKillAfterShutdownTimeout() {
            var killReason = "killed after 600 s: the guest did not power off";
            var stopping = stateAfter(RUNNING, new VmInput.Stop(false));
            var withProblem =
                    stateAfter(
                            stopping,
                            new VmInput.GuestHealthReported(
                                    ALPHA_REPLICA, Optional.of(GuestProblem.of(killReason))));
            var decision =
                    assertAccepted(
                            withProblem,
                            new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, killReason));

            assertThat(decision.events())
                    .contains(new VmEvent.ReplicaEnded(NOW, ALPHA_REPLICA, killReason, false));
            assertThat(
                            VmExplanation.of(
                                    applyEvents(withProblem, decision.events()),
                                    BOTH_SERVERS_UP.view()))
                    .startsWith("Stopped at " + NOW + ": " + killReason);
        }
    }

    @Test
    void explainsThatVmWasStoppedOnRequest() {
        var stopping = stateAfter(RUNNING, new VmInput.Stop(false));
        var stopped =
                stateAfter(
                        stopping, new VmInput.ReplicaGone(ALPHA_REPLICA, Cause.STOPPED, "stopped"));

        assertThat(VmExplanation.of(stopped, BOTH_SERVERS_UP.view()))
                .startsWith("Stopped as requested.");
        assertThat(VmPendingActions.pendingActions(stopped)).isEqualTo(List.of());
    }
}
