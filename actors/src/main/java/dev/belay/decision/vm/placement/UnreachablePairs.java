package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Detects lockstep pairs (one VM running on two servers) in which neither server responds. The
 * guest may still be running, because the two replicas can keep each other alive without contact
 * with the cluster (safety rule 14). Fencing these servers could kill that guest. The VM could not
 * restart elsewhere, because no third server has its disks.
 */
public final class UnreachablePairs {
    private UnreachablePairs() {}

    /**
     * Returns whether an unresponsive server hosts at least one unreachable pair and no other VMs.
     * VMs that have only a disk mirror on the server are ignored.
     *
     * @param isPeerUnreachable tests whether the peer's server is unresponsive and has not
     *     restarted
     */
    public static boolean hostsOnlyUnreachablePairs(
            ServerState.Live serverState,
            Function<VmName, VmState> vmLookup,
            Predicate<ReplicaId> isPeerUnreachable) {
        var hostedVms =
                serverState.reservations().keySet().stream()
                        .map(vmLookup)
                        .filter(vm -> !hostsMirrorOf(serverState.server(), vm))
                        .toList();
        return !hostedVms.isEmpty()
                && hostedVms.stream()
                        .allMatch(vm ->
                                isInUnreachablePair(serverState.server(), vm, isPeerUnreachable));
    }

    /**
     * A mirror is no reason to fence its server, because the VM can drop an unresponsive mirror
     * without fencing.
     */
    private static boolean hostsMirrorOf(ServerState.Server server, VmState vm) {
        return vm instanceof VmState.Present present
                && present.vm()
                        .mirror()
                        .filter(mirror ->
                                ReplicaIds.isHostedBy(mirror, server.name(), server.incarnation()))
                        .isPresent();
    }

    static boolean isInUnreachablePair(
            ServerState.Server server, VmState vm, Predicate<ReplicaId> isPeerUnreachable) {
        return vm instanceof Lockstep pair
                && pair.spec().isMirrored()
                && members(pair)
                        .anyMatch(member ->
                                ReplicaIds.isHostedBy(member, server.name(), server.incarnation()))
                && peer(pair, server.name()).filter(isPeerUnreachable).isPresent();
    }

    private static Optional<ReplicaId> peer(Lockstep pair, ServerName server) {
        return members(pair).filter(member -> !member.server().equals(server)).findFirst();
    }

    private static Stream<ReplicaId> members(Lockstep pair) {
        return Stream.of(pair.primary(), pair.secondary());
    }

    /**
     * Returns whether the server hosts a current or terminating member of the VM's pair. Such a
     * member may outlive its server's lease, because its peer can keep it alive.
     */
    public static boolean hasPairMemberOn(VmState vm, ServerName server) {
        return vm instanceof VmState.Present present
                && present.spec().isMirrored()
                && Stream.concat(
                                vm instanceof Lockstep pair ? members(pair) : Stream.empty(),
                                present.vm().terminatingReplicas().stream())
                        .anyMatch(member -> member.server().equals(server));
    }

    public static boolean isUnreachable(Lockstep pair, ClusterView view) {
        return members(pair)
                .allMatch(member ->
                        view.server(member.server())
                                .filter(ClusterView.ServerView::acceptsWork)
                                .isEmpty());
    }
}
