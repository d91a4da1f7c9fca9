package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.OutdatedCopies;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/** Determines whether a VM may start from an outdated copy of its disks (safety rule 35). */
public final class OutdatedCopyEligibility {
    private OutdatedCopyEligibility() {}

    /** Returns whether the VM keeps its data in mirrored disks, and is not tied to one server. */
    public static boolean appliesTo(Vm vm) {
        return hasMirroredData(vm) && !vm.spec().isPinnedByLocalDisk();
    }

    private static boolean hasMirroredData(Vm vm) {
        return vm.diskHistory().hasVmRun()
                && !vm.upToDateServers().isEmpty()
                && !OutdatedCopies.disksWithData(vm).isEmpty();
    }

    /** Returns why the VM cannot start from any outdated copy now. */
    public static Optional<String> vmRefusal(Present state, ClusterView view) {
        return state.spec().isPinnedByLocalDisk()
                ? Optional.of(
                        "VM '%s' has a local disk, which no other server has a copy of"
                                .formatted(state.name()))
                : vmChoiceRefusal(state, view);
    }

    /** Like {@link #vmRefusal}, for an operator who may also choose an up-to-date copy. */
    public static Optional<String> vmChoiceRefusal(Present state, ClusterView view) {
        var vm = state.vm();
        if (vm.deleting() || vm.intent().revert().isPresent()) {
            return Optional.of("VM '%s' is being deleted or reverted".formatted(state.name()));
        }
        if (!hasMirroredData(vm)) {
            return Optional.of("VM '%s' has no mirrored disk with data".formatted(state.name()));
        }
        if (state instanceof VmState.Placing placing) {
            return Optional.of(runningOn(state, placing.candidate()));
        }
        return ReplicaIds.current(state)
                .map(ReplicaId::server)
                .map(server ->
                        isAvailable(server, view)
                                ? runningOn(state, server)
                                : "VM '%1$s' may still be running on %2$s. Make sure that the server is powered off, and then run 'belay server confirm-off %2$s --yes-i-checked'. If the server was not fenced yet, run that again once it is"
                                        .formatted(state.name(), server));
    }

    private static String runningOn(Present state, ServerName server) {
        return "VM '%s' is starting, running or stopping on %s".formatted(state.name(), server);
    }

    /** Returns why the VM cannot start on this server, apart from the state of its files. */
    public static Optional<String> serverRefusal(Vm vm, ServerName server, ClusterView view) {
        return vm.upToDateServers().contains(server)
                ? Optional.of("it is not outdated")
                : choiceRefusal(vm, server, view);
    }

    /** Like {@link #serverRefusal}, for an operator who may also choose an up-to-date copy. */
    public static Optional<String> choiceRefusal(Vm vm, ServerName server, ClusterView view) {
        if (vm.spec().isPinnedByLocalDisk() && !vm.upToDateServers().contains(server)) {
            return Optional.of("the VM's local disk is on another server");
        }
        if (!isAvailable(server, view)) {
            return Optional.of("the server is not responding");
        }
        if (vm.terminatingReplicas().stream().anyMatch(id -> id.server().equals(server))) {
            // That replica may be a sync target that is still being written to.
            return Optional.of("the VM's previous instance there is still stopping");
        }
        return view.server(server)
                .flatMap(serverView ->
                        ServerEligibility.findRefusal(
                                vm,
                                vm.spec().memoryMiB(),
                                serverView.withoutQuarantine(),
                                List.of()))
                .or(() -> ServerEligibility.refusalIfFailoverDisarmed(vm, view, server))
                .map(PlacementRefusal::reason);
    }

    /**
     * Suggests {@code --from-outdated-copy} if all up-to-date copies are unreachable, but another
     * server is up. A guest that still runs on those copies may outlast a restart of their node.
     */
    public static Optional<String> advice(Present state, ClusterView view) {
        var vm = state.vm();
        boolean isStranded =
                vm.shouldRun()
                        && ReplicaIds.current(state)
                                .filter(guest -> isAvailable(guest.server(), view))
                                .isEmpty()
                        && vm.upToDateServers().stream().noneMatch(name -> isAvailable(name, view))
                        && appliesTo(vm)
                        && view.servers().stream().anyMatch(ClusterView.ServerView::acceptsWork);
        return isStranded
                ? Optional.of(
                        "If the up-to-date disks are lost for good, 'belay vm start %s --from-outdated-copy' looks for an older copy."
                                .formatted(state.name()))
                : Optional.empty();
    }

    private static boolean isAvailable(ServerName server, ClusterView view) {
        return view.server(server).filter(ClusterView.ServerView::acceptsWork).isPresent();
    }
}
