package dev.belay.decision.vm.placement;

import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.LateWrites;
import dev.belay.decision.vm.state.OnlyCopy;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Collection;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;

/**
 * Decides whether fencing an unresponsive server would only do harm: it would reboot a guest that
 * may still be running, and would recover no VM. A wrong answer costs availability, never safety.
 */
public final class FutileFencing {
    private FutileFencing() {}

    /**
     * Returns whether the server should not be fenced.
     *
     * @param isPeerUnreachable see {@link UnreachablePairs#hostsOnlyUnreachablePairs}
     */
    public static boolean isFutile(
            ServerState.Live state,
            Function<VmName, VmState> vmLookup,
            Predicate<ReplicaId> isPeerUnreachable) {
        return UnreachablePairs.hostsOnlyUnreachablePairs(state, vmLookup, isPeerUnreachable)
                || sparesOnlyCopy(state, vmLookup, isPeerUnreachable);
    }

    /**
     * Returns whether the server runs a VM on that VM's only disk copy (safety rule 34), and no
     * other VM needs the server to be fenced.
     */
    public static boolean sparesOnlyCopy(
            ServerState.Live state,
            Function<VmName, VmState> vmLookup,
            Predicate<ReplicaId> isPeerUnreachable) {
        var server = state.server();
        var vms =
                state.reservations().keySet().stream()
                        .map(vmLookup)
                        .filter(Present.class::isInstance)
                        .map(Present.class::cast)
                        .filter(vm ->
                                !UnreachablePairs.isInUnreachablePair(
                                        server, vm, isPeerUnreachable))
                        .toList();
        return vms.stream().anyMatch(vm -> !isBeingKilled(vm) && isOn(server, OnlyCopy.replica(vm)))
                && vms.stream().noneMatch(vm -> needsFencing(server, vm));
    }

    /**
     * Returns whether a server's fence agent should cut the power after the lease has expired,
     * because a VM waits for more than lease expiry (safety rules 14, 21, 34). A guest on its only
     * disk copy is not powered off merely for a peer that another VM has dropped.
     */
    public static boolean needsPowerOff(ServerName server, Collection<Present> vms) {
        if (vms.stream().anyMatch(vm -> mayWriteLate(server, vm))) {
            return true;
        }
        var onlyCopies = vms.stream().filter(vm -> OnlyCopy.isOn(vm, server)).toList();
        var pairs = vms.stream().filter(vm -> UnreachablePairs.hasPairMemberOn(vm, server));
        if (onlyCopies.isEmpty()) {
            return pairs.findAny().isPresent();
        }
        return onlyCopies.stream().allMatch(FutileFencing::isBeingKilled)
                || pairs.anyMatch(
                        vm -> vm instanceof VmState.Lockstep || vm instanceof VmState.FailingOver);
    }

    private static boolean mayWriteLate(ServerName server, Present state) {
        return LateWrites.arePossible(state.vm())
                && OnlyCopy.replica(state).isEmpty()
                && ReplicaIds.current(state).filter(id -> id.server().equals(server)).isPresent();
    }

    /**
     * Returns whether the user has forced a stop. A graceful stop waits for the server to return.
     */
    private static boolean isBeingKilled(Present state) {
        return !state.vm().shouldRun()
                && state instanceof VmState.Stopping stopping
                && stopping.kill();
    }

    private static boolean needsFencing(ServerState.Server server, Present state) {
        var vm = state.vm();
        if (isOn(server, ReplicaIds.current(state))) {
            return OnlyCopy.replica(state).isEmpty();
        }
        if (isOn(server, vm.mirror())) {
            // The VM drops an unresponsive mirror by itself, unless it runs on the mirror's disks.
            return vm.diskLender().isPresent();
        }
        // A peer that was dropped blocks the VM's deletion and its next failover until the peer's
        // server is fenced. A VM with one disk copy cannot fail over anyway.
        return isOn(server, ReplicaIds.secondary(state))
                || vm.deleting()
                || vm.upToDateServers().size() != 1;
    }

    private static boolean isOn(ServerState.Server server, Optional<ReplicaId> replica) {
        return replica.filter(id -> ReplicaIds.isHostedBy(id, server.name(), server.incarnation()))
                .isPresent();
    }
}
