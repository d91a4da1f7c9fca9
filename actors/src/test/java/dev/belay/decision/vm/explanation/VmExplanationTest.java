package dev.belay.decision.vm.explanation;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.DISARM_PERIOD;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NO_SERVERS;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.context;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.unreachableServer;
import static dev.belay.decision.Samples.upServer;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.vmThatShouldRun;
import static dev.belay.decision.Samples.vmWithMirroredDisk;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Samples;
import dev.belay.decision.SyncStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.explanation.VmExplanation.Protection;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the text that describes a VM's state to the operator and suggests what to do. */
class VmExplanationTest {
    private static String explain(VmState state, VmDecisionContext context) {
        return VmExplanation.of(state, context.view());
    }

    /**
     * Returns each state with its name in the API and its protection. The API calls the syncing
     * state "Raising". In "GoingSolo", one lockstep replica is about to continue without its peer.
     */
    static Stream<Arguments> states() {
        var pairedVm = lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA);
        return Stream.of(
                Arguments.of(VmEventHandler.INITIAL_STATE, "Absent", Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.Stopped(vm(DesiredState.STOPPED)),
                        "Stopped",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new Waiting(vmThatShouldRun(), List.of()),
                        "Waiting",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.Placing(vmThatShouldRun(), ALPHA, List.of()),
                        "Starting",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.Starting(vmThatShouldRun(), ALPHA_REPLICA),
                        "Starting",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new Running(vmThatShouldRun(), ALPHA_REPLICA),
                        "Running",
                        Protection.PROTECTED),
                Arguments.of(
                        new Running(lockstepVm(), ALPHA_REPLICA), "Running", Protection.DEGRADED),
                Arguments.of(
                        new VmState.Pairing(lockstepVm(), ALPHA_REPLICA, BETA, List.of()),
                        "Running",
                        Protection.DEGRADED),
                Arguments.of(
                        new VmState.Syncing(
                                pairedVm, ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 0),
                        "Raising",
                        Protection.SYNCING),
                Arguments.of(
                        new VmState.Lockstep(pairedVm, ALPHA_REPLICA, BETA_REPLICA),
                        "Lockstep",
                        Protection.PROTECTED),
                Arguments.of(
                        new VmState.GoingSolo(pairedVm, ALPHA_REPLICA, BETA_REPLICA),
                        "GoingSolo",
                        Protection.DEGRADED),
                Arguments.of(
                        new Stopping(vmThatShouldRun(), ALPHA_REPLICA, false, false),
                        "Stopping",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new FailingOver(vmThatShouldRun(), ALPHA_REPLICA),
                        "FailingOver",
                        Protection.UNPROTECTED),
                Arguments.of(
                        new VmState.BackingOff(
                                vmThatShouldRun(), ALPHA_REPLICA, Duration.ofSeconds(1)),
                        "BackingOff",
                        Protection.UNPROTECTED));
    }

    @ParameterizedTest
    @MethodSource("states")
    void reportsNameAndProtectionOfEachState(VmState state, String apiName, Protection protection) {
        assertThat(VmExplanation.stateName(state)).isEqualTo(apiName);
        assertThat(VmExplanation.protection(state, BOTH_SERVERS_UP.view())).isEqualTo(protection);
    }

    @Test
    void queuedStartShowsQueuePosition() {
        var starting = new VmState.Starting(vmThatShouldRun(), ALPHA_REPLICA);

        assertThat(explain(starting, BOTH_SERVERS_UP)).isEqualTo("Starting on server alpha.");
        var estimates = new ProgressEstimates(Map.of(WEB, 3), Map.of());
        assertThat(VmExplanation.of(starting, BOTH_SERVERS_UP.view().withEstimates(estimates)))
                .contains("Queued", "alpha", "position 3");
    }

    @ParameterizedTest
    @CsvSource({
        "PT5S, Less than a minute",
        "PT50S, About a minute",
        "PT3M40S, About 4 minutes until",
        "PT1H50M, About 110 minutes until",
        "PT5H20M, About 5 hours until"
    })
    void syncShowsRemainingTime(Duration remaining, String expectedText) {
        var pairedVm = lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA);
        var view =
                BOTH_SERVERS_UP
                        .view()
                        .withEstimates(new ProgressEstimates(Map.of(), Map.of(WEB, remaining)));

        assertThat(
                        VmExplanation.of(
                                new VmState.Syncing(
                                        pairedVm, ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 7),
                                view))
                .contains("7%. " + expectedText)
                .endsWith(" until the VM runs in lockstep.");
        assertThat(
                        VmExplanation.of(
                                new VmState.Syncing(
                                        pairedVm,
                                        ALPHA_REPLICA,
                                        BETA_REPLICA,
                                        SyncStage.MIGRATION,
                                        7),
                                view))
                .endsWith(" until the migration completes.");
    }

    @Test
    void gracefulStopSuggestsKillOption() {
        var forcedRebootCommand = "belay vm reboot web --kill";
        assertThat(
                        explain(
                                new Stopping(
                                        vmThatShouldRun()
                                                .withDesiredState(DesiredState.STOPPED, false),
                                        ALPHA_REPLICA,
                                        false,
                                        false),
                                BOTH_SERVERS_UP))
                .contains("belay vm stop web --kill");

        assertThat(
                        explain(
                                new Stopping(vmThatShouldRun(), ALPHA_REPLICA, false, false),
                                BOTH_SERVERS_UP))
                .contains(forcedRebootCommand);
        assertThat(
                        explain(
                                new Stopping(vmThatShouldRun(), ALPHA_REPLICA, true, false),
                                BOTH_SERVERS_UP))
                .doesNotContain(forcedRebootCommand);
    }

    @Test
    void predictsRestartOnlyIfAnotherServerHasDisks() {
        assertThat(explain(new FailingOver(vmThatShouldRun(), ALPHA_REPLICA), BOTH_SERVERS_UP))
                .contains("alpha is down", "will restart on another server");
        assertThat(explain(new FailingOver(lockstepVm(), ALPHA_REPLICA), BOTH_SERVERS_UP))
                .contains("alpha is down", "no other server has up-to-date disks");
    }

    @Test
    void predictsNoRestartForStoppedOrDeletedVm() {
        assertThat(
                        explain(
                                new FailingOver(vm(DesiredState.STOPPED), ALPHA_REPLICA),
                                BOTH_SERVERS_UP))
                .contains("will not restart", "marked as stopped")
                .doesNotContain("another server");
        assertThat(
                        explain(
                                new FailingOver(
                                        vmThatShouldRun()
                                                .withDesiredState(DesiredState.STOPPED, true),
                                        ALPHA_REPLICA),
                                BOTH_SERVERS_UP))
                .contains("will be deleted");
    }

    @Test
    void reportsDegradedWhenStatusIsStale() {
        var pairedVm = lockstepVm().withGrantedEpoch(EPOCH_8).withUpToDateDisksOn(ALPHA, BETA);
        var beta = upServer(BETA, INCARNATION_1, 4096);
        for (var alpha :
                List.of(
                        unreachableServer(ALPHA, INCARNATION_2, false),
                        upServer(ALPHA, Samples.INCARNATION_3, 4096))) {
            for (var state :
                    List.of(
                            new Running(vmThatShouldRun(), ALPHA_REPLICA),
                            new VmState.Lockstep(pairedVm, ALPHA_REPLICA, BETA_REPLICA))) {
                var context = context(alpha, beta);

                assertThat(VmExplanation.protection(state, context.view()))
                        .isEqualTo(Protection.DEGRADED);
                assertThat(explain(state, context)).startsWith("Last seen running");
                assertThat(VmExplanation.isStatusStale(state, context.view())).isTrue();
                assertThat(
                                VmExplanation.isStatusStale(
                                        state,
                                        context(upServer(ALPHA, INCARNATION_2, 4096), beta).view()))
                        .isFalse();
            }
        }
    }

    @Test
    void explainsWhetherVmOnUnreachableServerWillFailOver() {
        var alphaUnreachable =
                context(
                        unreachableServer(ALPHA, INCARNATION_2, false),
                        upServer(BETA, INCARNATION_1, 4096));
        var disarmedView =
                new ClusterView(
                        alphaUnreachable.view().servers(), Optional.of(DISARM_PERIOD), List.of());
        var running = new Running(vmThatShouldRun(), ALPHA_REPLICA);

        assertThat(explain(running, alphaUnreachable)).contains("will be fenced", "fail over");
        assertThat(explain(new Running(vmWithMirroredDisk(), ALPHA_REPLICA), alphaUnreachable))
                .contains("must wait");
        assertThat(VmExplanation.of(running, disarmedView)).contains("disarmed until");
    }

    /**
     * Without quorum, another server cannot start the VM even if it has the capacity and the disks.
     */
    @Test
    void reportsDegradedWhenNextFailureWouldLoseQuorum() {
        var witness = new ServerName("witness");
        var running = new Running(vmThatShouldRun(), ALPHA_REPLICA);
        for (var unreachableVoters : List.of(List.<ServerName>of(), List.of(witness))) {
            var view =
                    BOTH_SERVERS_UP
                            .view()
                            .withQuorum(
                                    new QuorumStatus(
                                            List.of(ALPHA, BETA, witness), unreachableVoters));
            assertThat(VmExplanation.protection(running, view))
                    .isEqualTo(
                            unreachableVoters.isEmpty()
                                    ? Protection.PROTECTED
                                    : Protection.DEGRADED);
            assertThat(VmExplanation.of(running, view).contains("witness is not responding"))
                    .isEqualTo(!unreachableVoters.isEmpty());
        }
    }

    @Test
    void listsRefusalsOfOtherServers() {
        var refusals = List.of(new PlacementRefusal(BETA, "its disk is full.", true));

        assertThat(
                        explain(
                                new Running(
                                        lockstepVm().withPairingAttempts(0, refusals),
                                        ALPHA_REPLICA),
                                BOTH_SERVERS_UP))
                .contains("2180 MiB", "(beta: its disk is full)");
        assertThat(
                        explain(
                                new Running(
                                        vmWithMirroredDisk().withPairingAttempts(0, refusals),
                                        ALPHA_REPLICA),
                                BOTH_SERVERS_UP))
                .contains("mirror the disks (beta: its disk is full)");
    }

    @Test
    void distinguishesEmptyClusterFromFullCluster() {
        var waiting = new Waiting(vmThatShouldRun(), List.of());
        var running = new Running(vmThatShouldRun(), ALPHA_REPLICA);
        var alpha = upServer(ALPHA, INCARNATION_2, 4096);

        assertThat(explain(waiting, NO_SERVERS)).contains("first server");
        assertThat(explain(waiting, BOTH_SERVERS_UP)).doesNotContain("first server");
        assertThat(explain(running, context(alpha))).contains("there is no other server");
        assertThat(explain(running, context(alpha, upServer(BETA, INCARNATION_1, 1))))
                .contains("no other server can take over");
    }

    @Test
    void explainsThatLocalDiskPreventsFailover() {
        var vm =
                Vm.create(Samples.spec(WEB, DiskKind.LOCAL), DesiredState.RUNNING, Epoch.NONE)
                        .withGrantedEpoch(EPOCH_7);

        assertThat(
                        explain(
                                new Running(vm.withUpToDateDisksOn(ALPHA), ALPHA_REPLICA),
                                BOTH_SERVERS_UP))
                .contains("local disk pins");
    }

    @Test
    void formatsReasonAsSentence() {
        assertThat(ServerExplanation.asSentence("it is full")).isEqualTo("It is full.");
    }
}
