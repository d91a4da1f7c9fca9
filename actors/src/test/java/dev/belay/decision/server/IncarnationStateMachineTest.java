package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.INCARNATION_3;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.replicaId;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.Samples;
import dev.belay.decision.ServerSideInvariants;
import dev.belay.decision.Transition;
import dev.belay.decision.VmAction;
import dev.belay.decision.server.IncarnationCommand.Join;
import dev.belay.decision.server.IncarnationCommand.KillAllReplicas;
import dev.belay.decision.server.IncarnationCommand.Persist;
import dev.belay.decision.server.IncarnationCommand.Reattach;
import dev.belay.decision.server.IncarnationCommand.SetLeaseRenewal;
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
 * incarnation (generation number). Before that, the server must clean up, that is, kill the VMs of
 * the previous incarnation. A restarted node process begins by reattaching to any running VMs.
 * During a shutdown, the server signs off: it reports that its VMs have stopped.
 *
 * <p>The boolean arguments are:
 *
 * <ul>
 *   <li>Joining, Join and Persist: {@code cleanedUp}
 *   <li>CleanUp: {@code fenced}
 *   <li>CleaningUp and FinalCleanup: {@code inProgress}
 *   <li>KillAllReplicas: {@code isNewToCluster}
 *   <li>Reattaching: {@code cleanedUp} and {@code rebooted}
 * </ul>
 */
class IncarnationStateMachineTest {
    private static Transition<IncarnationState, IncarnationCommand> decide(
            IncarnationState state, IncarnationInput input) {
        return IncarnationStateMachine.decide(state, input);
    }

    @Test
    void persistsAdmissionBeforeRequestingLease() {
        assertThat(
                        decide(
                                new Joining(INCARNATION_1, true),
                                new IncarnationInput.Admitted(INCARNATION_2)))
                .isEqualTo(
                        Transition.of(
                                new Serving(INCARNATION_2),
                                new Persist(INCARNATION_2, false),
                                new SetLeaseRenewal(INCARNATION_2)));
    }

    @Test
    void cleansUpFencedIncarnationBeforeRejoining() {
        var cleaning =
                decide(
                        new Serving(INCARNATION_2),
                        new IncarnationInput.CleanUp(INCARNATION_2, true));
        assertThat(cleaning.commands())
                .containsExactly(SetLeaseRenewal.STOP, new KillAllReplicas(INCARNATION_2));
        assertThat(decide(cleaning.state(), new IncarnationInput.CleanupCompleted()))
                .isEqualTo(
                        Transition.of(
                                new Joining(INCARNATION_2, true),
                                new Persist(INCARNATION_2, true),
                                new Join(INCARNATION_2, true)));
    }

    /**
     * If the cluster has no record of the server, any VM disks on it belong to an earlier cluster.
     */
    @Test
    void newServerSetsExistingDisksAside() {
        for (var state :
                List.of(new Joining(Incarnation.NONE, false), new Joining(INCARNATION_2, true))) {
            var cleaning = decide(state, new IncarnationInput.CleanUp(Incarnation.NONE, true));
            assertThat(cleaning.commands()).contains(new KillAllReplicas(Incarnation.NONE, true));
            var failed = decide(cleaning.state(), new IncarnationInput.CleanupFailed());
            assertThat(decide(failed.state(), new IncarnationInput.Tick()).commands())
                    .contains(new KillAllReplicas(Incarnation.NONE, true));
        }
    }

    /**
     * The server shuts down before it receives the reply to its join request. Only that reply shows
     * whether old disks must be set aside. The server therefore persists nothing, and repeats the
     * request at its next start.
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
        var joining =
                decide(
                        new Reattaching(INCARNATION_2, true, false),
                        new IncarnationInput.Reattached());
        assertThat(joining.commands()).containsExactly(new Join(INCARNATION_2, true));
        assertThat(decide(joining.state(), new IncarnationInput.Admitted(INCARNATION_2)))
                .isEqualTo(Transition.of(joining.state()));
    }

    @Test
    void ignoresLateAdmissionFromBeforeReboot() {
        var cleaning =
                decide(
                        new Reattaching(INCARNATION_2, false, true),
                        new IncarnationInput.Reattached());
        assertThat(cleaning.commands()).contains(new KillAllReplicas(INCARNATION_2));
        assertThat(decide(cleaning.state(), new IncarnationInput.Admitted(INCARNATION_2)))
                .isEqualTo(Transition.of(cleaning.state()));
        var joining = decide(cleaning.state(), new IncarnationInput.CleanupCompleted());
        assertThat(decide(joining.state(), new IncarnationInput.Admitted(INCARNATION_2)))
                .isEqualTo(Transition.of(joining.state()));
    }

    @Test
    void cleansUpBeforeAcceptingNewerIncarnation() {
        for (var state : List.of(new Joining(INCARNATION_2, false), new Serving(INCARNATION_2))) {
            assertThat(decide(state, new IncarnationInput.Admitted(INCARNATION_3)).state())
                    .isEqualTo(new CleaningUp(INCARNATION_2, INCARNATION_3, true));
        }
    }

    @Test
    void retriesFailedCleanupOnNextTick() {
        var failed =
                decide(
                        new CleaningUp(INCARNATION_2, INCARNATION_2, true),
                        new IncarnationInput.CleanupFailed());
        assertThat(failed.commands()).isEmpty();
        assertThat(decide(failed.state(), new IncarnationInput.Tick()).commands())
                .contains(new KillAllReplicas(INCARNATION_2));
    }

    @Test
    void ignoresOtherInputsWhileReattaching() {
        var reattaching = new Reattaching(INCARNATION_2, false, false);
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
        assertThat(
                        decide(
                                new Serving(INCARNATION_2),
                                new IncarnationInput.LeaseRefused(INCARNATION_2)))
                .isEqualTo(
                        Transition.of(
                                new Joining(INCARNATION_2, false), new Join(INCARNATION_2, false)));
    }

    @Test
    void ignoresLeaseRefusalForAnotherIncarnation() {
        for (var state : List.of(new Joining(INCARNATION_2, false), new Serving(INCARNATION_2))) {
            assertThat(decide(state, new IncarnationInput.LeaseRefused(INCARNATION_1)))
                    .isEqualTo(Transition.of(state));
        }
        assertThat(
                        decide(
                                        new Joining(INCARNATION_2, false),
                                        new IncarnationInput.LeaseRefused(INCARNATION_2))
                                .commands())
                .containsExactly(new Join(INCARNATION_2, false));
    }

    @Test
    void acceptsCleanupCommandIfVmsMayStillBeRunning() {
        for (var upTo : List.of(Incarnation.NONE, INCARNATION_2, INCARNATION_3)) {
            assertThat(
                            decide(
                                            new Joining(INCARNATION_2, false),
                                            new IncarnationInput.CleanUp(upTo, true))
                                    .state())
                    .isEqualTo(new CleaningUp(INCARNATION_2, upTo, true));
        }
        assertThat(
                        decide(
                                        new Joining(INCARNATION_1, true),
                                        new IncarnationInput.CleanUp(INCARNATION_2, true))
                                .state())
                .isEqualTo(new CleaningUp(INCARNATION_1, INCARNATION_2, true));
        assertThat(
                        decide(
                                        new Serving(INCARNATION_2),
                                        new IncarnationInput.CleanUp(INCARNATION_3, false))
                                .state())
                .isEqualTo(new CleaningUp(INCARNATION_2, INCARNATION_3, true));
    }

    /** A cleanup command is stale if its incarnation has already been cleaned up or readmitted. */
    @Test
    void ignoresStaleCleanupCommand() {
        assertIgnored(
                new Joining(INCARNATION_2, false),
                new IncarnationInput.CleanUp(INCARNATION_1, true));
        assertIgnored(
                new Joining(INCARNATION_2, true),
                new IncarnationInput.CleanUp(INCARNATION_2, true));
        assertIgnored(
                new Serving(INCARNATION_2), new IncarnationInput.CleanUp(INCARNATION_1, true));
        assertIgnored(
                new Serving(INCARNATION_2), new IncarnationInput.CleanUp(INCARNATION_2, false));
    }

    private static void assertIgnored(IncarnationState state, IncarnationInput input) {
        assertThat(decide(state, input)).isEqualTo(Transition.of(state));
    }

    @Test
    void acceptsVmStartOnlyForCurrentIncarnation() {
        var start =
                new VmAction.StartReplica(
                        replicaId(EPOCH_7, ALPHA, INCARNATION_2), SPEC, DiskHistory.NONE);
        for (var state : List.of(new Serving(INCARNATION_2), new Joining(INCARNATION_2, false))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, start))
                    .as("%s", state)
                    .isTrue();
        }
        for (var state :
                List.of(
                        new Serving(INCARNATION_1),
                        new Serving(INCARNATION_3),
                        new Joining(INCARNATION_2, true))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, start))
                    .as("%s", state)
                    .isFalse();
        }
    }

    @Test
    void guestMayGiveUpADiskCopyWhileItsServerShutsDown() {
        var guest = replicaId(EPOCH_7, ALPHA, INCARNATION_2);
        var leaving = new IncarnationState.Leaving(INCARNATION_2);

        assertThat(
                        List.<VmAction.ReplicaCommand>of(
                                new VmAction.GoSolo(guest, Samples.BETA_REPLICA),
                                new VmAction.BorrowDisks(guest, Samples.BETA_REPLICA)))
                .allMatch(command -> IncarnationStateMachine.acceptsCommand(leaving, command));
    }

    @Test
    void acceptsVmStopForAnyIncarnation() {
        var stop = new VmAction.StopReplica(replicaId(EPOCH_7, ALPHA, INCARNATION_1), true);
        for (var state :
                List.of(
                        new Serving(INCARNATION_2),
                        new Joining(INCARNATION_2, false),
                        new Joining(INCARNATION_2, true),
                        new IncarnationState.Leaving(INCARNATION_2))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, stop))
                    .as("%s", state)
                    .isTrue();
        }
        for (var state :
                List.of(
                        new Reattaching(INCARNATION_2, false, false),
                        new CleaningUp(INCARNATION_2, INCARNATION_2, true),
                        new IncarnationState.FinalCleanup(INCARNATION_2, true),
                        new IncarnationState.Left(INCARNATION_2))) {
            assertThat(IncarnationStateMachine.acceptsCommand(state, stop))
                    .as("%s", state)
                    .isFalse();
        }
    }

    // ---- Every state with every input

    static Stream<IncarnationState> states() {
        var states = new ArrayList<IncarnationState>();
        for (var incarnation : List.of(Incarnation.NONE, INCARNATION_1, INCARNATION_2)) {
            for (boolean flag : List.of(true, false)) {
                states.add(new Reattaching(incarnation, flag, true));
                states.add(new Reattaching(incarnation, flag, false));
                states.add(new Joining(incarnation, flag));
                states.add(new CleaningUp(incarnation, incarnation, flag));
                states.add(new CleaningUp(incarnation, INCARNATION_2, flag));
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
        for (var incarnation :
                List.of(Incarnation.NONE, INCARNATION_1, INCARNATION_2, INCARNATION_3)) {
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
            ServerSideInvariants.checkIncarnationTransition(state, input, decide(state, input));
        }
        for (var incarnation :
                List.of(Incarnation.NONE, INCARNATION_1, INCARNATION_2, INCARNATION_3)) {
            var replicaId = replicaId(EPOCH_7, ALPHA, incarnation);
            for (var command :
                    List.of(
                            new VmAction.StartReplica(replicaId, SPEC, DiskHistory.NONE),
                            new VmAction.StopReplica(replicaId, true),
                            new VmAction.GoSolo(replicaId, replicaId),
                            new VmAction.CheckRunning(replicaId, SPEC.level()))) {
                ServerSideInvariants.checkCommandAcceptance(
                        state, command, IncarnationStateMachine.acceptsCommand(state, command));
            }
        }
    }

    @Test
    void shutdownStopsGuestsThenCleansUpThenSignsOff() {
        var leaving = decide(new Serving(INCARNATION_2), new IncarnationInput.Leave());
        assertThat(leaving.commands()).containsExactly(new IncarnationCommand.ShutDownGuests());

        var finalCleanup = decide(leaving.state(), new IncarnationInput.GuestsShutDown());
        assertThat(finalCleanup.commands())
                .containsExactly(SetLeaseRenewal.STOP, new KillAllReplicas(INCARNATION_2));

        var signedOff = decide(finalCleanup.state(), new IncarnationInput.CleanupCompleted());
        assertThat(signedOff.commands())
                .as("the cleanup is persisted before the sign-off")
                .containsExactly(
                        new Persist(INCARNATION_2, true),
                        new IncarnationCommand.SignOff(INCARNATION_2));
    }

    /**
     * The service manager may restart Belay while the OS is shutting down. If the server rejoined
     * then, it would receive VMs just before it powers off.
     */
    @Test
    void doesNotRejoinAfterSignOff() {
        var signedOff = new IncarnationState.Left(INCARNATION_2);
        assertThat(decide(signedOff, new IncarnationInput.Tick()))
                .isEqualTo(Transition.of(signedOff, new IncarnationCommand.SignOff(INCARNATION_2)));
        assertThat(decide(signedOff, new IncarnationInput.Admitted(INCARNATION_3)))
                .isEqualTo(Transition.of(signedOff));
        assertThat(decide(signedOff, new IncarnationInput.CleanUp(INCARNATION_2, true)))
                .isEqualTo(Transition.of(signedOff));
    }

    @Test
    void completesPendingCleanupBeforeSignOff() {
        var finalCleanup =
                decide(
                        new CleaningUp(INCARNATION_1, INCARNATION_2, true),
                        new IncarnationInput.Leave());
        assertThat(finalCleanup)
                .isEqualTo(Transition.of(new IncarnationState.FinalCleanup(INCARNATION_2, true)));
        var failed = decide(finalCleanup.state(), new IncarnationInput.CleanupFailed());
        assertThat(decide(failed.state(), new IncarnationInput.Tick()).commands())
                .containsExactly(SetLeaseRenewal.STOP, new KillAllReplicas(INCARNATION_2));
        assertThat(
                        decide(new Joining(INCARNATION_2, true), new IncarnationInput.Leave())
                                .commands())
                .containsExactly(new IncarnationCommand.SignOff(INCARNATION_2));
    }
}
