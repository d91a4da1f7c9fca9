package dev.belay.explore;

import dev.belay.decision.ExpectedCopy;
import dev.belay.decision.Failover;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Turns VM and server states into keys without diagnostic details, so that the model checker treats
 * states with the same behavior as equal.
 */
final class EntityStateKeys {
    private EntityStateKeys() {}

    static Object of(VmState state) {
        return switch (state) {
            case VmState.Present present -> withVm(present, withoutDiagnostics(present.vm()));
            // Drop the disks of a deleted VM, because the model never reuses them.
            case VmState.Absent(var lastEpoch, _) -> new VmState.Absent(lastEpoch);
        };
    }

    private static VmState withVm(VmState.Present state, Vm vm) {
        return switch (state) {
            case VmState.Stopped s -> new VmState.Stopped(vm);
            case VmState.Waiting s -> new VmState.Waiting(vm, s.refusals());
            case VmState.Placing s -> new VmState.Placing(vm, s.candidate(), s.refusals());
            case VmState.Starting s -> new VmState.Starting(vm, s.replicaId());
            case VmState.Running s -> new VmState.Running(vm, s.replicaId());
            case VmState.Pairing s ->
                    new VmState.Pairing(
                            vm, s.replicaId(), s.candidate(), s.refusals(), s.firstStage());
            case VmState.Syncing s ->
                    new VmState.Syncing(
                            vm, s.primary(), s.secondary(), s.stage(), s.percent(), s.mirrorStep());
            case VmState.Lockstep s -> new VmState.Lockstep(vm, s.primary(), s.secondary());
            case VmState.GoingSolo s -> new VmState.GoingSolo(vm, s.winner(), s.loser());
            case VmState.Stopping s ->
                    new VmState.Stopping(vm, s.replicaId(), s.kill(), s.restartElsewhere());
            case VmState.FailingOver s -> new VmState.FailingOver(vm, s.lostReplica());
            case VmState.BackingOff s -> new VmState.BackingOff(vm, s.lastReplicaId(), s.delay());
        };
    }

    static VmState withExtraUpToDateServers(VmState.Present state, Set<ServerName> extraServers) {
        var vm = state.vm();
        var servers = new HashSet<>(vm.upToDateServers());
        servers.addAll(extraServers);
        return withVm(state, vm.withDiskState(vm.diskState().withUpToDateServers(servers)));
    }

    static VmState withoutLostCopies(VmState.Present state) {
        var vm = state.vm();
        var servers = new HashSet<>(vm.upToDateServers());
        servers.removeIf(server -> vm.copyHealth().checkOn(server).verdict().isLost());
        return withVm(state, vm.withDiskState(vm.diskState().withUpToDateServers(servers)));
    }

    private static Vm withoutDiagnostics(Vm vm) {
        Optional<Failover> failover =
                vm.failover()
                        .map(activeFailover ->
                                new Failover(
                                        0,
                                        "",
                                        activeFailover.from(),
                                        Optional.empty(),
                                        java.time.Instant.EPOCH,
                                        Optional.empty(),
                                        List.of()));
        return vm.withFailureHistory(
                        new Vm.FailureHistory(vm.consecutiveFailures(), 0, failover, List.of()))
                .withDiskState(
                        vm.diskState()
                                .withDiskHistory(vm.diskHistory().forServer(ExpectedCopy.UNKNOWN)))
                .withProblem(Optional.empty());
    }

    static Object of(ServerState state) {
        return switch (state) {
            case ServerState.Unknown s -> s;
            case ServerState.Live s -> s;
            case ServerState.Suspect s -> List.of(s.live());
            case ServerState.Fencing s ->
                    new ServerState.Fencing(
                            s.server(),
                            s.vms(),
                            List.of(),
                            s.agentFailure(),
                            s.failures(),
                            s.maintenance());
            case ServerState.Fenced s ->
                    List.of(s.server(), s.proof().kind(), s.failures(), s.maintenance());
        };
    }
}
