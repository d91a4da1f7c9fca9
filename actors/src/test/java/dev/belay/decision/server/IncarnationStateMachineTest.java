package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.E7;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.Samples.I2;
import static dev.belay.decision.Samples.I3;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.runRight;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.ServerSideInvariants;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.server.IncarnationCommand.HoldLease;
import dev.belay.decision.server.IncarnationCommand.Join;
import dev.belay.decision.server.IncarnationCommand.KillAllReplicas;
import dev.belay.decision.server.IncarnationCommand.Persist;
import dev.belay.decision.server.IncarnationCommand.Reattach;
import dev.belay.decision.server.IncarnationState.CleaningUp;
import dev.belay.decision.server.IncarnationState.Joining;
import dev.belay.decision.server.IncarnationState.Reattaching;
import dev.belay.decision.server.IncarnationState.Serving;
import dev.belay.model.Incarnation;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tests how a server joins and leaves the cluster. Each admission gives the server a new
 * incarnation (generation number: I1, I2, I3). Before that, the server must clean up its previous
 * incarnation by killing all of its VMs.
 */
class IncarnationStateMachineTest {
    private static Transition<IncarnationState, IncarnationCommand> decide(
            IncarnationState state, IncarnationInput input) {
        return IncarnationStateMachine.decide(state, input);
    }

    @Test
    void persistsAdmissionBeforeRequestingLease() {
        assertThat(decide(new Joining(I1, true), new IncarnationInput.Admitted(I2)))
                .isEqualTo(
                        Transition.of(new Serving(I2), new Persist(I2, false), new HoldLease(I2)));
    }

    @Test
    void cleansUpFencedIncarnationBeforeRejoining() {
        var cleaning = decide(new Serving(I2), new IncarnationInput.CleanUp(I2, true));
        assertThat(cleaning.commands())
                .containsExactly(new HoldLease(Incarnation.NONE), new KillAllReplicas(I2));
        assertThat(decide(cleaning.state(), new IncarnationInput.CleanupCompleted()))
                .isEqualTo(
                        Transition.of(
                                new Joining(I2, true), new Persist(I2, true), new Join(I2, true)));
    }

    /**
     * If the cluster has no record of the server, any VM disks on it belong to an earlier cluster.
     */
    @Test
    void newServerSetsExistingDisksAside() {
        for (var state : List.of(new Joining(Incarnation.NONE, false), new Joining(I2, true))) {
            var cleaning = decide(state, new IncarnationInput.CleanUp(Incarnation.NONE, true));
            assertThat(cleaning.commands()).contains(new KillAllReplicas(Incarnation.NONE, true));
            var failed = decide(cleaning.state(), new IncarnationInput.CleanupFailed());
            assertThat(decide(failed.state(), new IncarnationInput.Tick()).commands())
                    .contains(new KillAllReplicas(Incarnation.NONE, true));
        }
    }

    /**
     * Only the reply to a join request shows whether old disks must be set aside. The server
     * therefore persists nothing, and repeats the request at its next start.
     */
    @Test
    void shutdownBeforeFirstAdmissionDefersDecisionAboutOldDisks() {
        var finalCleanup =
                decide(new Joining(Incarnation.NONE, false), new IncarnationInput.Leave());
        assertThat(finalCleanup.commands()).contains(new KillAllReplicas(Incarnation.NONE, false));
        assertThat(decide(finalCleanup.state(), new IncarnationInput.CleanupCompleted()).commands())
                .doesNotHaveAnyElementsOfTypes(Persist.class);
        for (boolean isCleanedUp : List.of(true, false)) {
            var reattaching = new Reattaching(Incarnation.NONE, isCleanedUp, true);
            assertThat(decide(reattaching, new IncarnationInput.Reattached()).commands())
                    .containsExactly(new Join(Incarnation.NONE, false));
        }
    }

    @Test
    void ignoresLateAdmissionOfCleanedUpIncarnation() {
        var joining = decide(new Reattaching(I2, true, false), new IncarnationInput.Reattached());
        assertThat(joining.commands()).containsExactly(new Join(I2, true));
        assertThat(decide(joining.state(), new IncarnationInput.Admitted(I2)))
                .isEqualTo(Transition.of(joining.state()));
    }

    @Test
    void ignoresLateAdmissionFromBeforeReboot() {
        var cleaning = decide(new Reattaching(I2, false, true), new IncarnationInput.Reattached());
        assertThat(cleaning.commands()).contains(new KillAllReplicas(I2));
        assertThat(decide(cleaning.state(), new IncarnationInput.Admitted(I2)))
                .isEqualTo(Transition.of(cleaning.state()));
        var joining = decide(cleaning.state(), new IncarnationInput.CleanupCompleted());
        assertThat(decide(joining.state(), new IncarnationInput.Admitted(I2)))
                .isEqualTo(Transition.of(joining.state()));
    }

    @Test
    void cleansUpBeforeAcceptingNewerIncarnation() {
        for (var state : List.of(new Joining(I2, false), new Serving(I2))) {
            assertThat(decide(state, new IncarnationInput.Admitted(I3)).state())
                    .isEqualTo(new CleaningUp(I2, I3, true));
        }
    }

    @Test
    void retriesFailedCleanupWithoutReportingIt() {
        var failed = decide(new CleaningUp(I2, I2, true), new IncarnationInput.CleanupFailed());
        assertThat(failed.commands()).isEmpty();
        assertThat(decide(failed.state(), new IncarnationInput.Tick()).commands())
                .contains(new KillAllReplicas(I2));
    }

    @Test
    void ignoresOtherInputsWhileReattaching() {
        var reattaching = new Reattaching(I2, false, false);
        assertThat(decide(reattaching, new IncarnationInput.Tick()).commands())
                .containsExactly(new Reattach());
        for (var input : inputs()) {
            if (!(input instanceof IncarnationInput.Tick
                    || input instanceof IncarnationInput.Reattached)) {
                assertThat(decide(reattaching, input)).isEqualTo(Transition.of(reattaching));
            }
        }
    }

    @Test
    void rejoinsWhenLeaseIsRefused() {
        assertThat(decide(new Serving(I2), new IncarnationInput.LeaseRefused(I2)))
                .isEqualTo(Transition.of(new Joining(I2, false), new Join(I2, false)));
    }

    @Test
    void ignoresLeaseRefusalForAnotherIncarnation() {
        for (var state : List.of(new Joining(I2, false), new Serving(I2))) {
            assertThat(decide(state, new IncarnationInput.LeaseRefused(I1)))
                    .isEqualTo(Transition.of(state));
        }
        assertThat(decide(new Joining(I2, false), new IncarnationInput.LeaseRefused(I2)).commands())
                .containsExactly(new Join(I2, false));
    }

    @Test
    void acceptsCleanupCommandIfVmsMayStillBeRunning() {
        for (var lastIncarnationToClean : List.of(Incarnation.NONE, I2, I3)) {
            assertThat(
                            decide(
                                            new Joining(I2, false),
                                            new IncarnationInput.CleanUp(
                                                    lastIncarnationToClean, true))
                                    .state())
                    .isEqualTo(new CleaningUp(I2, lastIncarnationToClean, true));
        }
        assertThat(decide(new Joining(I1, true), new IncarnationInput.CleanUp(I2, true)).state())
                .isEqualTo(new CleaningUp(I1, I2, true));
        assertThat(decide(new Serving(I2), new IncarnationInput.CleanUp(I3, false)).state())
                .isEqualTo(new CleaningUp(I2, I3, true));
    }

    /**
     * The command is late: the incarnation has already been cleaned up, or has been readmitted
     * since.
     */
    @Test
    void ignoresStaleCleanupCommand() {
        assertIgnored(new Joining(I2, false), new IncarnationInput.CleanUp(I1, true));
        assertIgnored(new Joining(I2, true), new IncarnationInput.CleanUp(I2, true));
        assertIgnored(new Serving(I2), new IncarnationInput.CleanUp(I1, true));
        assertIgnored(new Serving(I2), new IncarnationInput.CleanUp(I2, false));
    }

    private static void assertIgnored(IncarnationState state, IncarnationInput input) {
        assertThat(decide(state, input)).isEqualTo(Transition.of(state));
    }

    @Test
    void acceptsVmStartOnlyForCurrentIncarnation() {
        var start = new VmAction.StartReplica(runRight(E7, ALPHA, I2), SPEC, DiskHistory.NONE);
        for (var state : List.of(new Serving(I2), new Joining(I2, false))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, start))
                    .as("%s", state)
                    .isTrue();
        }
        for (var state : List.of(new Serving(I1), new Serving(I3), new Joining(I2, true))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, start))
                    .as("%s", state)
                    .isFalse();
        }
    }

    @Test
    void acceptsVmStopForAnyIncarnation() {
        var stop = new VmAction.StopReplica(runRight(E7, ALPHA, I1), true);
        for (var state :
                List.of(
                        new Serving(I2),
                        new Joining(I2, false),
                        new Joining(I2, true),
                        new IncarnationState.Leaving(I2))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, stop))
                    .as("%s", state)
                    .isTrue();
        }
        for (var state :
                List.of(
                        new Reattaching(I2, false, false),
                        new CleaningUp(I2, I2, true),
                        new IncarnationState.FinalCleanup(I2, true),
                        new IncarnationState.Left(I2))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, stop))
                    .as("%s", state)
                    .isFalse();
        }
    }

    // ---- Every state with every input

    static Stream<IncarnationState> states() {
        var states = new ArrayList<IncarnationState>();
        for (var incarnation : List.of(Incarnation.NONE, I1, I2)) {
            for (boolean flag : List.of(true, false)) {
                states.add(new Reattaching(incarnation, flag, true));
                states.add(new Reattaching(incarnation, flag, false));
                states.add(new Joining(incarnation, flag));
                states.add(new CleaningUp(incarnation, incarnation, flag));
                states.add(new CleaningUp(incarnation, I2, flag));
            }
            states.add(new Serving(incarnation));
        }
        return states.stream().distinct();
    }

    static List<IncarnationInput> inputs() {
        var inputs = new ArrayList<IncarnationInput>();
        inputs.add(new IncarnationInput.Reattached());
        inputs.add(new IncarnationInput.Tick());
        inputs.add(new IncarnationInput.CleanupCompleted());
        inputs.add(new IncarnationInput.CleanupFailed());
        for (var incarnation : List.of(Incarnation.NONE, I1, I2, I3)) {
            inputs.add(new IncarnationInput.Admitted(incarnation));
            inputs.add(new IncarnationInput.LeaseRefused(incarnation));
            inputs.add(new IncarnationInput.CleanUp(incarnation, true));
            inputs.add(new IncarnationInput.CleanUp(incarnation, false));
        }
        return inputs;
    }

    @ParameterizedTest
    @MethodSource("states")
    void invariantsHoldForEveryStateAndInput(IncarnationState state) {
        for (var input : inputs()) {
            ServerSideInvariants.check(state, input, decide(state, input));
        }
        for (var incarnation : List.of(Incarnation.NONE, I1, I2, I3)) {
            var runRight = runRight(E7, ALPHA, incarnation);
            for (var command :
                    List.of(
                            new VmAction.StartReplica(runRight, SPEC, DiskHistory.NONE),
                            new VmAction.StopReplica(runRight, true),
                            new VmAction.CheckRunning(runRight, SPEC.level()))) {
                ServerSideInvariants.check(
                        state, command, IncarnationStateMachine.acceptsCommand(state, command));
            }
        }
    }

    @Test
    void shutdownStopsGuestsThenCleansUpThenSignsOff() {
        var leaving = decide(new Serving(I2), new IncarnationInput.Leave());
        assertThat(leaving.commands()).containsExactly(new IncarnationCommand.ShutDownGuests());

        var finalCleanup = decide(leaving.state(), new IncarnationInput.GuestsShutDown());
        assertThat(finalCleanup.commands())
                .containsExactly(new HoldLease(Incarnation.NONE), new KillAllReplicas(I2));

        var signedOff = decide(finalCleanup.state(), new IncarnationInput.CleanupCompleted());
        assertThat(signedOff.commands())
                .as("the cleanup is persisted before the sign-off")
                .containsExactly(new Persist(I2, true), new IncarnationCommand.SignOff(I2));
    }

    /**
     * The service manager may restart Belay while the OS is shutting down. If the server rejoined
     * then, it would receive VMs just before it powers off.
     */
    @Test
    void doesNotRejoinAfterSignOff() {
        var signedOff = new IncarnationState.Left(I2);
        assertThat(decide(signedOff, new IncarnationInput.Tick()))
                .isEqualTo(Transition.of(signedOff, new IncarnationCommand.SignOff(I2)));
        assertThat(decide(signedOff, new IncarnationInput.Admitted(I3)))
                .isEqualTo(Transition.of(signedOff));
        assertThat(decide(signedOff, new IncarnationInput.CleanUp(I2, true)))
                .isEqualTo(Transition.of(signedOff));
    }

    @Test
    void completesPendingCleanupBeforeSignOff() {
        var finalCleanup = decide(new CleaningUp(I1, I2, true), new IncarnationInput.Leave());
        assertThat(finalCleanup)
                .isEqualTo(Transition.of(new IncarnationState.FinalCleanup(I2, true)));
        var failed = decide(finalCleanup.state(), new IncarnationInput.CleanupFailed());
        assertThat(decide(failed.state(), new IncarnationInput.Tick()).commands())
                .containsExactly(new HoldLease(Incarnation.NONE), new KillAllReplicas(I2));
        assertThat(decide(new Joining(I2, true), new IncarnationInput.Leave()).commands())
                .containsExactly(new IncarnationCommand.SignOff(I2));
    }
}
