package dev.belay.decision.capacity;

import static java.util.stream.Collectors.toMap;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.VmSimulation;
import dev.belay.decision.vm.placement.FailoverCapacity;
import dev.belay.decision.vm.placement.LockstepMemory;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds the VMs that would lack memory after a server failure. It first assumes that all pending
 * starts, migrations and syncs are complete, or a burst of starts would pass unchecked.
 */
public final class CapacityForecast {
    /**
     * A VM that would stay down.
     *
     * @param failedServer empty if the VM cannot even start now
     */
    public record Shortfall(VmName vm, Optional<ServerName> failedServer, int missingMiB) {}

    private final Map<Present, ServerName> primaries =
            new TreeMap<>(Comparator.comparing(state -> state.name().value()));
    private final Map<ServerName, List<Vm>> restartingVms =
            new TreeMap<>(Comparator.comparing(ServerName::value));
    private final List<Shortfall> shortfalls = new ArrayList<>();
    private ClusterView view;

    private CapacityForecast(ClusterView current) {
        view =
                new ClusterView(
                                current.servers().stream()
                                        .map(server -> server.withFreeMemory(server.memoryMiB()))
                                        .toList())
                        .withRelatedVms(current.relatedVms());
    }

    public static List<Shortfall> shortfalls(ClusterView view, Collection<Present> vms) {
        return new CapacityForecast(view)
                .forecast(
                        vms.stream()
                                .map(VmEventHandler::ignoringReboot)
                                .filter(state -> state.vm().shouldRun())
                                .sorted(Comparator.comparing(state -> state.name().value()))
                                .toList());
    }

    /**
     * Returns a shortfall that a change adds or increases. A change that leaves no VM worse off is
     * allowed even in an overfull cluster.
     */
    public static Optional<Shortfall> worsening(List<Shortfall> before, List<Shortfall> after) {
        var missingBefore = before.stream().collect(toMap(Shortfall::vm, Shortfall::missingMiB));
        return after.stream()
                .filter(entry -> entry.missingMiB() > missingBefore.getOrDefault(entry.vm(), 0))
                .findFirst();
    }

    private List<Shortfall> forecast(List<Present> vms) {
        for (var state : vms) {
            intendedServer(state).ifPresent(server -> assign(state, server));
            lockstepSecondary(state).ifPresent(server -> reserveSecondary(state, server));
        }
        vms.stream().filter(state -> intendedServer(state).isEmpty()).forEach(this::place);
        primaries.forEach(this::protect);
        restartingVms.forEach((server, hosted) ->
                VmSimulation.missingMemory(server, hosted, view)
                        .forEach((vm, missingMiB) ->
                                shortfalls.add(
                                        new Shortfall(vm, Optional.of(server), missingMiB))));
        return List.copyOf(shortfalls);
    }

    private static Optional<ServerName> intendedServer(Present state) {
        return switch (state) {
            case VmState.Placing placing -> Optional.of(placing.candidate());
            case VmState.FailingOver _ -> Optional.empty();
            default ->
                    state.vm()
                            .migrationTarget()
                            .or(() -> ReplicaIds.current(state).map(ReplicaId::server));
        };
    }

    private static Optional<ServerName> lockstepSecondary(Present state) {
        boolean hasSecondary =
                state instanceof VmState.Lockstep
                        || (state instanceof VmState.Syncing sync
                                && sync.purpose() == PairPurpose.LOCKSTEP);
        return ReplicaIds.secondary(state)
                .map(ReplicaId::server)
                .filter(_ ->
                        hasSecondary
                                && state.vm().needsLockstep()
                                && state.vm().migrationTarget().isEmpty());
    }

    private void place(Present state) {
        ServerEligibility.bestServerIncludingQuarantined(state.vm(), view, List.of())
                .ifPresentOrElse(
                        server -> assign(state, server),
                        () ->
                                FailoverCapacity.missingMiB(state.vm(), view, List.of())
                                        .ifPresent(missingMiB ->
                                                shortfalls.add(
                                                        new Shortfall(
                                                                state.name(),
                                                                Optional.empty(),
                                                                missingMiB))));
    }

    private void assign(Present state, ServerName server) {
        primaries.put(state, server);
        reserve(
                server,
                state.vm().needsLockstep()
                        ? LockstepMemory.onPrimary(state.spec())
                        : state.spec().memoryMiB());
    }

    private void reserveSecondary(Present state, ServerName server) {
        reserve(server, PairEligibility.secondServerMemoryMiB(state.spec(), PairPurpose.LOCKSTEP));
    }

    private void reserve(ServerName name, int memoryMiB) {
        view.server(name)
                .ifPresent(server ->
                        view =
                                view.withServer(
                                        server.withFreeMemory(server.freeMiB() - memoryMiB)));
    }

    /**
     * Gives the VM the secondary or mirror that it will get, and notes whether it would need a
     * restart.
     */
    private void protect(Present state, ServerName primary) {
        var vm = state.vm();
        if (lockstepSecondary(state).isPresent() || vm.spec().isPinnedByLocalDisk()) {
            return;
        }
        var secondary =
                vm.needsLockstep()
                        ? secondServer(vm, primary, PairPurpose.LOCKSTEP)
                        : Optional.<ServerName>empty();
        if (secondary.isPresent()) {
            reserveSecondary(state, secondary.get());
            return;
        }
        restartingVms
                .computeIfAbsent(primary, _ -> new ArrayList<>())
                .add(vm.spec().isMirrored() ? withExpectedMirror(state, primary) : vm);
    }

    /** If no server qualifies for a mirror yet, any of them may get it later. */
    private Vm withExpectedMirror(Present state, ServerName primary) {
        var vm = state.vm().withoutMirror();
        return ReplicaIds.secondary(state)
                .map(ReplicaId::server)
                .filter(server -> !server.equals(primary))
                .or(() -> secondServer(vm, primary, PairPurpose.MIRROR))
                .map(mirror -> vm.withUpToDateDisksOn(primary, mirror))
                .orElseGet(vm::withUpToDateDisksOn);
    }

    private Optional<ServerName> secondServer(Vm vm, ServerName primary, PairPurpose purpose) {
        return view.server(primary)
                .map(server ->
                        new ReplicaId(vm.spec().name(), vm.epoch(), primary, server.incarnation()))
                .flatMap(replica ->
                        PairEligibility.candidates(vm, purpose, view, replica, List.of())
                                .findFirst())
                .map(ClusterView.ServerView::name);
    }
}
