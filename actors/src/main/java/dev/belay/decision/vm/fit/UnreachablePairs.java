package dev.belay.decision.vm.fit;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Pairs of which neither server answers. Nobody else has their disks, and their halves may live by
 * each other (safety.md 14): to fence one of the two servers would help nobody, and end a guest
 * that runs.
 */
public final class UnreachablePairs {
    private UnreachablePairs() {}

    /**
     * Whether all that runs on a server that does not answer, and all that it keeps memory for, are
     * halves of such pairs.
     *
     * @param isPeerUnreachable whether the other half's server does not answer, and has not started anew
     */
    public static boolean hostsOnlyUnreachablePairs(
            ServerState.Live server, Function<VmName, VmState> vms, Predicate<RunRight> isPeerUnreachable) {
        var hostedVms =
                server.reservations().keySet().stream()
                        .map(vms)
                        .filter(vm -> !hostsMirrorOf(server.server(), vm))
                        .toList();
        return !hostedVms.isEmpty() && hostedVms.stream().allMatch(vm -> isInUnreachablePair(server.server(), vm, isPeerUnreachable));
    }

    /**
     * A mirror does not count: it is given up at the word of the server that writes to it, whatever
     * becomes of its own.
     */
    private static boolean hostsMirrorOf(ServerState.Server server, VmState vm) {
        return vm instanceof VmState.Present present
                && present.vm()
                        .mirror()
                        .filter(mirror -> RunRights.isHeldBy(mirror, server.name(), server.incarnation()))
                        .isPresent();
    }

    private static boolean isInUnreachablePair(
            ServerState.Server server, VmState vm, Predicate<RunRight> isPeerUnreachable) {
        return vm instanceof Lockstep pair
                && pair.vm().spec().isMirrored()
                && members(pair)
                        .anyMatch(member -> RunRights.isHeldBy(member, server.name(), server.incarnation()))
                && peer(pair, server.name()).filter(isPeerUnreachable).isPresent();
    }

    /** The half on the other server. */
    private static Optional<RunRight> peer(Lockstep pair, ServerName server) {
        return members(pair).filter(member -> !member.server().equals(server)).findFirst();
    }

    private static Stream<RunRight> members(Lockstep pair) {
        return Stream.of(pair.primary(), pair.secondary());
    }

    /** Whether the VM has, or had, a half on that server that may live by the other one. */
    public static boolean hasPairMemberOn(VmState vm, ServerName server) {
        return vm instanceof VmState.Present present
                && present.vm().spec().isMirrored()
                && Stream.concat(
                                vm instanceof Lockstep pair ? members(pair) : Stream.empty(),
                                present.vm().terminatingReplicas().stream())
                        .anyMatch(member -> member.server().equals(server));
    }

    /** Whether neither server of the pair answers, as far as is known here. */
    public static boolean isUnreachable(Lockstep pair, ClusterView view) {
        return members(pair)
                .allMatch(member ->
                        view.server(member.server())
                                .filter(ClusterView.ServerView::acceptsWork)
                                .isEmpty());
    }
}
