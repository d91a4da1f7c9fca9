package dev.belay.decision.vm.placement;

import dev.belay.decision.Component;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Judges whether each member of a pair can store the guest's writes. No planned step moves a guest
 * to a faulty disk, or leaves it with only a faulty one (safety rule 47).
 */
public final class PairDisks {
    private PairDisks() {}

    /** Returns the server's disk storage if it cannot be written. */
    public static Optional<Component> failedDisk(ServerName server, ClusterView view) {
        return view.server(server)
                .flatMap(serverView -> serverView.worstUnhealthyComponent(Component.Kind.DISK))
                .filter(disk -> disk.health() == Component.Health.FAILED);
    }

    /** Describes the fault of a replica's mirrored disks. A disk on probation still has it. */
    public static Optional<String> fault(Vm vm, ReplicaId replica, ClusterView view) {
        var server = replica.server();
        return failedDisk(server, view)
                .filter(_ -> vm.spec().isMirrored())
                .map(disk ->
                        (disk.isFull()
                                        ? "the disk on server %s is full"
                                        : "the disk on server %s has failed")
                                .formatted(server))
                .or(() -> detachment(vm, replica));
    }

    public static boolean isFaulty(Vm vm, ReplicaId replica, ClusterView view) {
        return fault(vm, replica, view).isPresent();
    }

    public static Optional<String> detachment(Vm vm, ReplicaId replica) {
        return Optional.of(replica.server())
                .filter(_ -> isDetached(vm, replica))
                .map("the disk on server %s was mounted again while it was in use"::formatted);
    }

    public static boolean isDetached(Vm vm, ReplicaId replica) {
        return vm.copyHealth().checkOf(replica).isDetached();
    }

    /**
     * Returns whether the replica cannot even be the source of a sync. A full disk can, and so can
     * files that were never on the disk that is not mounted.
     */
    public static boolean isUnreadable(Vm vm, ReplicaId replica, ClusterView view) {
        return isDetached(vm, replica)
                || failedDisk(replica.server(), view)
                        .filter(disk -> !disk.isOnProbation() && !disk.isFull())
                        .filter(disk ->
                                !disk.isBypassed()
                                        || vm.copyHealth().checkOf(replica).verdict().isLost())
                        .isPresent();
    }

    /**
     * Returns whether either member's disk cannot be read. Such a member may not continue alone.
     */
    public static boolean hasUnreadableMember(VmState.Lockstep state, ClusterView view) {
        return state.spec().isMirrored()
                && (isUnreadable(state.vm(), state.primary(), view)
                        || isUnreadable(state.vm(), state.secondary(), view));
    }

    /**
     * Returns a server whose disk hangs, if the guest's writes must wait for that disk. The last
     * report of a server that no longer responds does not count.
     */
    public static Optional<ServerName> hungDiskInUse(VmState.Present state, ClusterView view) {
        var vm = state.vm();
        var own =
                ReplicaIds.current(state)
                        .filter(_ -> vm.diskLender().isEmpty())
                        .filter(replica ->
                                failedDisk(replica.server(), view)
                                        .filter(disk -> holdsDiskOf(disk, vm.spec()))
                                        .isPresent());
        var peer = state instanceof VmState.Lockstep s ? Optional.of(s.secondary()) : vm.mirror();
        return Stream.concat(own.stream(), peer.filter(_ -> vm.spec().isMirrored()).stream())
                .filter(replica -> onlyHangs(vm, replica, view))
                .map(ReplicaId::server)
                .filter(name -> view.server(name).filter(ServerView::reachable).isPresent())
                .findFirst();
    }

    /** Returns whether the guest has a working copy to use in place of that on this server. */
    public static boolean canContinueWithoutDisk(
            VmState.Present state, ServerName server, ClusterView view) {
        return ReplicaIds.syncedPair(state)
                .flatMap(pair ->
                        pair.peer().server().equals(server)
                                ? Optional.of(pair.primary())
                                : Optional.of(pair.peer())
                                        .filter(_ -> state.spec().hasOnlyMirroredDisks()))
                .filter(other -> !isFaulty(state.vm(), other, view))
                .filter(other -> ServerEligibility.canContinueWithoutPeer(view, other))
                .isPresent();
    }

    /** A local disk may be on another drive than the server's VM storage. */
    private static boolean holdsDiskOf(Component storage, VmSpec spec) {
        return spec.disks().stream()
                .anyMatch(disk ->
                        disk.kind().isCreatedByBelay()
                                || disk.path()
                                        .filter(path -> path.startsWith(storage.name() + "/"))
                                        .isPresent());
    }

    /** Returns whether an unreadable replica works again as soon as its disk responds. */
    public static boolean onlyHangs(Vm vm, ReplicaId replica, ClusterView view) {
        return !isDetached(vm, replica)
                && failedDisk(replica.server(), view).filter(Component::isHung).isPresent();
    }

    /**
     * Returns why the target cannot get a new copy of the disks. A VM with one copy tries even an
     * unreadable source, unless that hangs: the attempt would freeze the whole guest.
     */
    static Optional<PlacementRefusal> syncRefusal(
            Vm vm, ReplicaId source, ServerName target, ClusterView view) {
        var copies = vm.upToDateServers();
        return fault(vm, source, view)
                .filter(_ -> !copies.contains(target))
                .filter(_ ->
                        copies.size() > 1
                                || (vm.diskLender().isEmpty() && onlyHangs(vm, source, view)))
                .filter(_ -> isUnreadable(vm, source, view))
                .map(reason ->
                        new PlacementRefusal(
                                target,
                                "its disks cannot be copied there, because " + reason,
                                false));
    }

    /** Returns why the VM must not give up its mirror or secondary unless that fails. */
    public static Optional<String> reasonToKeepPeer(VmState state, ClusterView view) {
        return ReplicaIds.syncedPair(state)
                .flatMap(pair -> fault(((VmState.Present) state).vm(), pair.primary(), view));
    }

    public static boolean mustKeepPeer(VmState state, ClusterView view) {
        return reasonToKeepPeer(state, view).isPresent();
    }

    /** Returns why no planned step may move the guest to its mirror or secondary. */
    public static Optional<String> peerFault(VmState state, ClusterView view) {
        return ReplicaIds.syncedPair(state)
                .flatMap(pair -> fault(((VmState.Present) state).vm(), pair.peer(), view));
    }
}
