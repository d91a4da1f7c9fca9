package dev.belay.decision;

import static dev.belay.decision.CopySamples.LOCKSTEP;
import static dev.belay.decision.CopySamples.MIRRORED;
import static dev.belay.decision.CopySamples.RANGE;
import static dev.belay.decision.CopySamples.STOPPED;
import static dev.belay.decision.CopySamples.WITH_SHARED_DISK;
import static dev.belay.decision.CopySamples.check;
import static dev.belay.decision.CopySamples.withDispute;
import static dev.belay.decision.CopySamples.withVerdicts;
import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.ALPHA_REPLICA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.BETA_MEMORY_CLAIMED;
import static dev.belay.decision.Samples.BETA_REPLICA;
import static dev.belay.decision.Samples.BOTH_SERVERS_UP;
import static dev.belay.decision.Samples.EPOCH_6;
import static dev.belay.decision.Samples.EPOCH_7;
import static dev.belay.decision.Samples.EPOCH_8;
import static dev.belay.decision.Samples.EVACUATING_ALPHA;
import static dev.belay.decision.Samples.EVACUATING_ALPHA_WITH_RESTART;
import static dev.belay.decision.Samples.EVACUATING_BETA;
import static dev.belay.decision.Samples.FAILOVER_DISARMED;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.INCARNATION_3;
import static dev.belay.decision.Samples.LEASE_EXPIRY_PROOF;
import static dev.belay.decision.Samples.LOCKSTEP_SPEC;
import static dev.belay.decision.Samples.MEMORY_MIB;
import static dev.belay.decision.Samples.MIRROR_SPEC;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.NO_SERVERS;
import static dev.belay.decision.Samples.ONLY_BETA_UP;
import static dev.belay.decision.Samples.PAIR_ADDRESS;
import static dev.belay.decision.Samples.SPEC;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.Samples.applyEvents;
import static dev.belay.decision.Samples.applyServerEvents;
import static dev.belay.decision.Samples.lockstepVm;
import static dev.belay.decision.Samples.replicaId;
import static dev.belay.decision.Samples.vm;
import static dev.belay.decision.Samples.vmInFailover;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerDecisionInvariants;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.server.ServerStateMachineTest;
import dev.belay.decision.vm.lifecycle.VmDecisionInvariants;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DesiredState;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Applies every input to every VM state and server state, and checks the invariants. The inputs
 * refer both to the VM's current replica and to replicas with another epoch, server or incarnation.
 */
class StateInputMatrixTest {
    private static final FailureHistory FAILED_TWICE =
            new FailureHistory(5, List.of(4L, 5L), false);
    private static final FailureHistory QUARANTINED =
            new FailureHistory(5, List.of(3L, 4L, 5L), true);
    private static final Optional<ServerState.Maintenance> MAINTENANCE =
            Optional.of(new ServerState.Maintenance(NOW, false));
    static final List<ReplicaId> REPLICA_IDS =
            List.of(
                    ALPHA_REPLICA,
                    BETA_REPLICA,
                    replicaId(EPOCH_6, ALPHA, INCARNATION_2),
                    replicaId(EPOCH_8, ALPHA, INCARNATION_2),
                    replicaId(EPOCH_7, BETA, INCARNATION_1),
                    replicaId(EPOCH_7, ALPHA, INCARNATION_1),
                    replicaId(EPOCH_7, ALPHA, INCARNATION_3));

    static List<VmState> vmStates() {
        var states = new ArrayList<VmState>();
        states.add(VmEventHandler.INITIAL_STATE);
        states.add(new VmState.Absent(EPOCH_7));
        var refusals =
                List.of(
                        new PlacementRefusal(BETA, "full", true),
                        new PlacementRefusal(ALPHA, "does not answer", false));
        for (var desired : DesiredState.values()) {
            for (var vm :
                    List.of(
                            vm(desired),
                            vm(desired).withConsecutiveFailures(5),
                            vmInFailover().withDesiredState(desired, false))) {
                if (desired == DesiredState.RUNNING) {
                    states.add(new VmState.Waiting(vm, List.of()));
                    states.add(new VmState.Waiting(vm, refusals));
                    states.add(new VmState.Placing(vm, ALPHA, List.of()));
                    states.add(new VmState.Placing(vm, BETA, refusals));
                    states.add(new VmState.Starting(vm, ALPHA_REPLICA));
                    states.add(new VmState.Running(vm, ALPHA_REPLICA));
                    states.add(new VmState.BackingOff(vm, ALPHA_REPLICA, Duration.ofSeconds(2)));
                } else if (vm.failover().isEmpty()) {
                    states.add(new VmState.Stopped(vm));
                }
                for (boolean flag : List.of(true, false)) {
                    states.add(new VmState.Stopping(vm, ALPHA_REPLICA, flag, !flag));
                    states.add(
                            new VmState.FailingOver(
                                    vmInFailover()
                                            .withDesiredState(
                                                    desired,
                                                    flag && desired == DesiredState.STOPPED),
                                    ALPHA_REPLICA));
                }
            }
        }
        states.addAll(pairStates());
        states.addAll(unsoundStates());
        return states.stream().distinct().toList();
    }

    /**
     * Returns the states of a VM that uses two servers. A replica "goes solo" when it continues
     * without its peer.
     */
    private static List<VmState> pairStates() {
        var states = new ArrayList<VmState>();
        var oldReplica = replicaId(EPOCH_6, BETA, INCARNATION_1);
        var refusals = List.of(new PlacementRefusal(BETA, "full", true));
        for (var vm :
                List.of(
                        lockstepVm(),
                        lockstepVm().withTerminatingReplica(oldReplica),
                        lockstepVm().withPairingAttempts(2, refusals),
                        lockstepVm().withLevel(ProtectionLevel.RESTART),
                        lockstepVm().withDesiredState(DesiredState.STOPPED, false),
                        lockstepVm()
                                .withTerminatingReplica(oldReplica)
                                .withDesiredState(DesiredState.STOPPED, true))) {
            if (vm.shouldRun()) {
                states.add(new VmState.Waiting(vm, List.of()));
                states.add(new VmState.Placing(vm, ALPHA, List.of()));
                states.add(new VmState.Starting(vm, ALPHA_REPLICA));
                states.add(
                        new VmState.Starting(vm.withUpToDateDisksOn(ALPHA, BETA), ALPHA_REPLICA));
                states.add(new VmState.Running(vm, ALPHA_REPLICA));
                states.add(new VmState.Pairing(vm, ALPHA_REPLICA, BETA, refusals));
                states.add(new VmState.Pairing(vm, ALPHA_REPLICA, GAMMA, List.of()));
            } else {
                states.add(new VmState.Stopped(vm));
            }
            states.add(
                    new VmState.Stopping(
                            vm.withUpToDateDisksOn(ALPHA, BETA), ALPHA_REPLICA, true, false));
            var vmWithSecondary = vm.withGrantedEpoch(EPOCH_8);
            states.add(
                    new VmState.Syncing(
                            vmWithSecondary, ALPHA_REPLICA, BETA_REPLICA, SyncStage.DISKS, 40));
            states.add(
                    new VmState.Syncing(
                            vmWithSecondary, ALPHA_REPLICA, BETA_REPLICA, SyncStage.MIRROR, 40));
            var mirroredVm =
                    vmWithSecondary
                            .withMirror(BETA_REPLICA)
                            .withUpToDateDisksOn(ALPHA)
                            .withPairingAttempts(1, List.of());
            if (vm.shouldRun()) {
                states.add(new VmState.Running(mirroredVm, ALPHA_REPLICA));
                states.add(
                        new VmState.Running(mirroredVm.withConsecutiveFailures(2), ALPHA_REPLICA));
            }
            states.add(new VmState.Stopping(mirroredVm, ALPHA_REPLICA, false, true));
            states.add(new VmState.Stopping(mirroredVm, ALPHA_REPLICA, true, true));
            states.add(
                    new VmState.Lockstep(
                            vmWithSecondary
                                    .withUpToDateDisksOn(ALPHA, BETA)
                                    .withPairingAttempts(1, List.of()),
                            ALPHA_REPLICA,
                            BETA_REPLICA));
            states.add(
                    new VmState.GoingSolo(
                            vmWithSecondary.withTerminatingReplica(BETA_REPLICA),
                            ALPHA_REPLICA,
                            BETA_REPLICA));
            states.add(
                    new VmState.GoingSolo(
                            vmWithSecondary
                                    .withUpToDateDisksOn(BETA)
                                    .withTerminatingReplica(ALPHA_REPLICA)
                                    .withFailover(vmInFailover().failover().orElseThrow()),
                            BETA_REPLICA,
                            ALPHA_REPLICA));
        }
        return states;
    }

    private static List<VmState> unsoundStates() {
        var states = new ArrayList<VmState>();
        for (var state : List.of(MIRRORED, WITH_SHARED_DISK, LOCKSTEP, STOPPED)) {
            states.add(withVerdicts(state, CopyVerdict.DAMAGED, CopyVerdict.SUSPECT));
            states.add(withVerdicts(state, CopyVerdict.UNLINKED, CopyVerdict.DAMAGED));
            states.add(withDispute(state, Optional.of(ALPHA)));
        }
        return states;
    }

    private static List<VmInput> copyInputs() {
        var inputs = new ArrayList<VmInput>();
        for (var replica : REPLICA_IDS.subList(0, 3)) {
            for (var verdict : CopyVerdict.values()) {
                inputs.add(new VmInput.CopyChecked(replica, 2, check(verdict)));
            }
        }
        for (var server : List.of(ALPHA, BETA)) {
            inputs.add(
                    new VmInput.CopiesCompared(
                            ALPHA_REPLICA,
                            BETA_REPLICA,
                            new CopyComparison(
                                    DiskPosition.START,
                                    Optional.empty(),
                                    List.of(RANGE),
                                    1,
                                    Optional.of(server),
                                    false)));
            inputs.add(
                    new VmInput.StartFromOutdatedCopy(
                            server,
                            EPOCH_7,
                            EPOCH_8,
                            MIRROR_SPEC,
                            true,
                            Optional.of("it was emptied")));
        }
        inputs.add(new VmInput.CopyMustBeKept(ALPHA_REPLICA, BETA_REPLICA, "reason"));
        inputs.add(new VmInput.CopyIncident(1, BETA, "description"));
        inputs.add(new VmInput.ComparisonsDisabled());
        inputs.add(new VmInput.ConfirmData());
        return inputs;
    }

    private static List<VmInput> pairInputs() {
        var inputs = new ArrayList<VmInput>();
        inputs.add(new VmInput.Switchover());
        inputs.add(new VmInput.Migrate(BETA));
        inputs.add(
                new VmInput.ChangeSpec(LOCKSTEP_SPEC.withCpus(2).withMemoryMiB(1).withPriority(3)));
        inputs.add(new VmInput.ChangeSpec(LOCKSTEP_SPEC.withPriority(3)));
        inputs.add(
                new VmInput.CreateWithDisks(
                        LOCKSTEP_SPEC,
                        true,
                        Optional.empty(),
                        new VmInput.AvailableDisks(WEB, List.of())));
        for (var level : ProtectionLevel.values()) {
            inputs.add(new VmInput.SetProtectionLevel(level));
        }
        for (var replica : REPLICA_IDS) {
            inputs.add(new VmInput.SecondaryReady(replica, PAIR_ADDRESS));
            inputs.add(new VmInput.ReplicaHung(replica, "reason"));
            for (var peer : REPLICA_IDS) {
                if (replica.equals(peer)) {
                    continue;
                }
                for (var stage : SyncStage.values()) {
                    inputs.add(new VmInput.SyncAdvanced(replica, peer, stage, 50));
                }
                inputs.add(new VmInput.SyncCompleted(replica, peer, List.of()));
                inputs.add(new VmInput.SyncConfirmed(replica, peer));
                inputs.add(new VmInput.SyncFailed(replica, peer, "reason"));
                inputs.add(new VmInput.PeerLost(replica, peer, "reason"));
                inputs.add(new VmInput.SwitchoverReady(replica, peer, true));
                inputs.add(
                        new VmInput.SoloStarted(
                                replica, peer, List.of(new VmInput.Timing("promoted", 7))));
            }
        }
        return inputs;
    }

    static List<VmInput> vmInputs() {
        var inputs = new ArrayList<VmInput>(pairInputs());
        inputs.addAll(copyInputs());
        for (boolean flag : List.of(true, false)) {
            inputs.add(new VmInput.Create(SPEC, flag));
            inputs.add(new VmInput.Create(LOCKSTEP_SPEC, flag));
            inputs.add(new VmInput.Create(MIRROR_SPEC, flag));
            inputs.add(new VmInput.Stop(flag));
            inputs.add(new VmInput.Delete(flag));
        }
        inputs.add(new VmInput.Start());
        inputs.add(new VmInput.Tick());
        for (var epoch : List.of(EPOCH_6, EPOCH_7, EPOCH_8)) {
            inputs.add(new VmInput.BackOffElapsed(epoch));
            inputs.add(new VmInput.Stabilized(epoch));
            inputs.add(new VmInput.PriorityWaitElapsed(epoch));
            inputs.add(new VmInput.SyncTimedOut(epoch));
            for (var server : List.of(ALPHA, BETA)) {
                inputs.add(
                        new VmInput.ReservationRefused(
                                server, epoch, RefusalReason.maintenance(server)));
                for (var incarnation : List.of(INCARNATION_1, INCARNATION_2, INCARNATION_3)) {
                    inputs.add(new VmInput.Reserved(server, incarnation, epoch));
                }
            }
        }
        for (var replicaId : REPLICA_IDS) {
            for (var cause : VmInput.Cause.values()) {
                inputs.add(new VmInput.ReplicaGone(replicaId, cause, "detail"));
            }
            inputs.add(
                    new VmInput.ReplicaStarted(
                            replicaId, "pid 1", List.of(new VmInput.Timing("started", 7))));
            for (boolean neverRan : List.of(true, false)) {
                inputs.add(new VmInput.ReplicaStartFailed(replicaId, "reason", true, neverRan));
                inputs.add(new VmInput.ReplicaStartFailed(replicaId, "reason", false, neverRan));
            }
            inputs.add(new VmInput.GuestPanicked(replicaId));
            inputs.add(new VmInput.DeadlineExtensionExpired(replicaId));
            inputs.add(new VmInput.DiskFailed(replicaId, "root", "reason"));
            inputs.add(new VmInput.ReplicaSeen(replicaId));
            inputs.add(
                    new VmInput.ServerLost(
                            replicaId.server(),
                            replicaId.incarnation(),
                            List.of(new Evidence(NOW, "witness", "no heartbeat"))));
            inputs.add(
                    new VmInput.FenceProved(
                            replicaId.server(), replicaId.incarnation(), LEASE_EXPIRY_PROOF));
        }
        return inputs;
    }

    static Stream<VmState> vmStateStream() {
        return vmStates().stream();
    }

    @ParameterizedTest
    @MethodSource("vmStateStream")
    void handlesEveryInputInEveryVmState(VmState state) {
        for (var input : vmInputs()) {
            for (var context :
                    List.of(
                            BOTH_SERVERS_UP,
                            ONLY_BETA_UP,
                            NO_SERVERS,
                            FAILOVER_DISARMED,
                            BETA_MEMORY_CLAIMED,
                            EVACUATING_ALPHA,
                            EVACUATING_ALPHA_WITH_RESTART,
                            EVACUATING_BETA)) {
                var decision = VmStateMachine.decide(state, context, input);
                assertThat(decision).as("%s on %s", input, state).isNotNull();
                if (decision instanceof Accepted<VmEvent, VmAction> accepted) {
                    var description = "%s on %s -> %s".formatted(input, state, accepted);
                    assertThat(accepted.events().size() + accepted.actions().size())
                            .as(description)
                            .isPositive();
                    if (!accepted.events().isEmpty()) {
                        assertThat(applyEvents(state, accepted.events()))
                                .as(description)
                                .isNotEqualTo(state);
                    }
                    VmDecisionInvariants.check(state, input, accepted);
                }
            }
        }
    }

    @ParameterizedTest
    @MethodSource("vmStateStream")
    void hasPendingActionsUnlessAbsentOrFullyStopped(VmState state) {
        if (state instanceof VmState.Absent
                || (state instanceof VmState.Stopped stopped
                        && stopped.vm().terminatingReplicas().isEmpty())) {
            assertThat(VmPendingActions.pendingActions(state)).isEmpty();
        } else {
            assertThat(VmPendingActions.pendingActions(state)).isNotEmpty();
        }
        if (state instanceof VmState.Present present) {
            for (var replicaId : present.vm().terminatingReplicas()) {
                assertThat(VmPendingActions.pendingActions(state))
                        .contains(
                                new VmAction.StopReplica(replicaId, true),
                                new VmAction.CheckIncarnation(
                                        replicaId.server(), replicaId.incarnation()));
            }
        }
        ReplicaIds.secondary(state)
                // Losing the mirror server makes no difference while the guest is stopping.
                .filter(_ -> !(state instanceof VmState.Stopping))
                .ifPresent(replicaId ->
                        assertThat(VmPendingActions.pendingActions(state))
                                .contains(
                                        new VmAction.CheckIncarnation(
                                                replicaId.server(), replicaId.incarnation())));
        ReplicaIds.current(state)
                .ifPresent(replicaId ->
                        assertThat(VmPendingActions.pendingActions(state))
                                .contains(
                                        new VmAction.CheckIncarnation(
                                                replicaId.server(), replicaId.incarnation())));
        assertThat(VmPendingActions.pendingActions(state)).doesNotHaveDuplicates();
    }

    static Stream<Arguments> serverStatesAndInputs() {
        var states =
                List.of(
                        ServerEventApplier.INITIAL_STATE,
                        ServerStateMachineTest.LIVE,
                        ServerStateMachineTest.LIVE.withFailures(FAILED_TWICE),
                        ServerStateMachineTest.LIVE.withFailures(QUARANTINED),
                        new ServerState.Live(
                                ServerStateMachineTest.SERVER,
                                Map.of(),
                                FailureHistory.NONE,
                                Optional.of(new ServerState.FencingSuspension(2, 3)),
                                Optional.empty(),
                                Optional.of(Samples.QEMU),
                                List.of()),
                        ServerStateMachineTest.FENCING,
                        ServerStateMachineTest.FENCING.withFailures(QUARANTINED),
                        new ServerState.Fencing(
                                ServerStateMachineTest.SERVER,
                                List.of(),
                                List.of(),
                                Optional.of("dead"),
                                FAILED_TWICE),
                        ServerStateMachineTest.LIVE.withMaintenance(MAINTENANCE),
                        ServerStateMachineTest.FENCING.withMaintenance(MAINTENANCE),
                        ServerStateMachineTest.FENCED.withMaintenance(MAINTENANCE),
                        ServerStateMachineTest.FENCED,
                        new ServerState.Fenced(
                                ServerStateMachineTest.SERVER,
                                new FencingProof(FencingProof.Kind.AGENT, "off", NOW),
                                FAILED_TWICE),
                        ServerStateMachineTest.FENCED.withFailures(FAILED_TWICE),
                        ServerStateMachineTest.FENCED.withFailures(QUARANTINED));
        return states.stream()
                .flatMap(state -> serverInputs().stream().map(input -> Arguments.of(state, input)));
    }

    private static ServerInput.Join joinRequest(
            String bootId,
            int memoryMiB,
            Incarnation incarnation,
            boolean cleanedUp,
            Optional<QemuInfo> qemu) {
        return new ServerInput.Join(
                bootId, memoryMiB, incarnation, cleanedUp, Samples.LEASE_TERMS, qemu);
    }

    static List<ServerInput> serverInputs() {
        var inputs = new ArrayList<ServerInput>();
        for (var incarnation :
                List.of(Incarnation.NONE, INCARNATION_1, INCARNATION_2, INCARNATION_3)) {
            for (boolean flag : List.of(true, false)) {
                for (var bootId : List.of("boot-a", "boot-b", "boot-c")) {
                    inputs.add(joinRequest(bootId, 4096, incarnation, flag, Optional.empty()));
                    inputs.add(
                            new ServerInput.Join(
                                    bootId,
                                    4096,
                                    incarnation,
                                    flag,
                                    Samples.LONGER_LEASE_TERMS,
                                    Optional.empty()));
                    inputs.add(
                            joinRequest(
                                    bootId, 2048, incarnation, flag, Optional.of(Samples.QEMU)));
                }
                inputs.add(new ServerInput.FenceAgentFinished(incarnation, flag, "agent"));
            }
            for (boolean flag : List.of(true, false)) {
                inputs.add(
                        new ServerInput.Lost(
                                incarnation,
                                List.of(),
                                1,
                                2,
                                flag,
                                false,
                                ServerInput.FencingMode.IMMEDIATE,
                                1));
                inputs.add(
                        new ServerInput.Lost(
                                incarnation,
                                List.of(),
                                2,
                                2,
                                flag,
                                false,
                                ServerInput.FencingMode.IMMEDIATE,
                                1));
                inputs.add(
                        new ServerInput.Lost(
                                incarnation,
                                List.of(),
                                1,
                                2,
                                flag,
                                false,
                                ServerInput.FencingMode.AFTER_LEASE_EXPIRY,
                                1));
                inputs.add(new ServerInput.ConfirmOff(incarnation, flag));
            }
            inputs.add(new ServerInput.CooledDown(incarnation));
            inputs.add(
                    new ServerInput.LeaseExpired(
                            incarnation,
                            ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID,
                            "waited",
                            Optional.empty()));
            inputs.add(
                    new ServerInput.LeaseExpired(
                            incarnation,
                            1,
                            "waited",
                            Optional.of(
                                    new ServerInput.Lost(
                                            incarnation,
                                            List.of(),
                                            1,
                                            2,
                                            true,
                                            false,
                                            ServerInput.FencingMode.AFTER_LEASE_EXPIRY,
                                            2))));
            inputs.add(new ServerInput.Responded(incarnation));
            inputs.add(new ServerInput.SignedOff(incarnation));
            inputs.add(
                    new ServerInput.ComponentsReported(incarnation, List.of(Samples.NO_CARRIER)));
            inputs.add(
                    new ServerInput.MissingPrerequisitesReported(
                            incarnation, Map.of(WEB, StartReport.blockedBy("no bridge"))));
            inputs.add(new ServerInput.QueryIncarnationStatus(WEB, incarnation));
        }
        for (var epoch : List.of(EPOCH_6, EPOCH_7, EPOCH_8)) {
            inputs.add(new ServerInput.Reserve(WEB, epoch, MEMORY_MIB));
            inputs.add(new ServerInput.Reserve(WEB, epoch, 9000));
            inputs.add(new ServerInput.Release(WEB, epoch));
        }
        for (long failureNumber = 1; failureNumber <= 6; failureNumber++) {
            inputs.add(new ServerInput.FailureExpired(failureNumber));
        }
        inputs.add(new ServerInput.EndQuarantine());
        inputs.add(new ServerInput.BeginMaintenance(false));
        inputs.add(new ServerInput.BeginMaintenance(true));
        inputs.add(new ServerInput.EndMaintenance());
        return inputs;
    }

    @ParameterizedTest
    @MethodSource("serverStatesAndInputs")
    void handlesEveryInputInEveryServerState(ServerState state, ServerInput input) {
        var decision = ServerStateMachine.decide(ALPHA, state, NOW, input);
        assertThat(decision).isNotNull();
        if (decision instanceof Accepted<ServerEvent, ServerAction> accepted) {
            assertThat(accepted.events().size() + accepted.actions().size()).isPositive();
            if (!accepted.events().isEmpty()) {
                assertThat(applyServerEvents(state, accepted.events())).isNotEqualTo(state);
            }
            ServerDecisionInvariants.check(state, input, accepted);
        }
    }
}
