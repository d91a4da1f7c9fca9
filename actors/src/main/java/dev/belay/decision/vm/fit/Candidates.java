package dev.belay.decision.vm.fit;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.Placement;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Which servers could start a VM, or go on with it, as far as is known here, and what speaks
 * against the others.
 */
public final class Candidates {
    private Candidates() {}

    /**
     * The best server that could start the VM. It may be one whose room others wait for, or to
     * which the VM may not move by itself now.
     */
    public static Optional<ServerName> best(Vm vm, ClusterView view, List<Refusal> asked) {
        return sorted(vm.spec(), view)
                .filter(server -> hasNewest(vm, server.name()))
                .filter(server -> refusal(vm, vm.spec().memoryMiB(), server, asked).isEmpty())
                .map(ServerView::name)
                .findFirst();
    }

    /**
     * The best server that could start the VM, or else one in quarantine, which is better than
     * none.
     */
    public static Optional<ServerName> refuge(Vm vm, ClusterView view, List<Refusal> asked) {
        return best(vm, view, asked)
                .or(() ->
                        view.servers().stream()
                                .filter(server -> isRefuge(vm, server, asked))
                                .map(ServerView::name)
                                .findFirst());
    }

    /** Whether the VM could start there now, be the server in quarantine or not. */
    static boolean isRefuge(Vm vm, ServerView server, List<Refusal> asked) {
        return hasNewest(vm, server.name())
                && refusal(vm, vm.spec().memoryMiB(), server.released(), asked).isEmpty();
    }

    /** Why each of the other servers could not start the VM now. */
    public static List<Refusal> whyNoRefuge(Vm vm, ClusterView view, ServerName here) {
        return view.servers().stream()
                .filter(server -> !server.name().equals(here))
                .flatMap(server ->
                        outdated(vm, server)
                                .or(() ->
                                        refusal(
                                                vm,
                                                vm.spec().memoryMiB(),
                                                server.released(),
                                                List.of()))
                                .stream())
                .toList();
    }

    /** All servers, the best first. One that is well comes before one that the VM prefers. */
    public static Stream<ServerView> sorted(VmSpec spec, ClusterView view) {
        var wish = spec.placement();
        return view.servers().stream()
                .sorted(
                        Comparator.comparing((ServerView server) -> sickness(spec, server))
                                .thenComparingLong(server -> view.rivals(spec, server.name()))
                                .thenComparingInt(
                                        server -> wish.prefer().contains(server.name()) ? 0 : 1)
                                .thenComparingInt(
                                        server -> wish.avoid().contains(server.name()) ? 1 : 0)
                                .thenComparingInt(server -> -server.freeMiB())
                                .thenComparing(server -> server.name().value()));
    }

    /** How bad the sickest part is that such a VM would use there. */
    static Health sickness(VmSpec spec, ServerView server) {
        return server.sick(spec).map(Component::health).orElse(Health.HEALTHY);
    }

    public static boolean hasNewest(Vm vm, ServerName server) {
        return vm.legs().isEmpty() || vm.legs().contains(server);
    }

    /** A VM starts only from the newest bytes of its disks. */
    public static Optional<Refusal> outdated(Vm vm, ServerView server) {
        if (hasNewest(vm, server.name())) {
            return Optional.empty();
        }
        var newest = vm.legs().stream().map(ServerName::value).collect(Collectors.joining(" and "));
        return Optional.of(
                new Refusal(
                        server.name(),
                        vm.spec().isPinned()
                                ? "the VM's local disk is on %s (if you moved the disk, delete and recreate the VM)"
                                        .formatted(newest)
                                : "its disk copy is outdated, and up-to-date disks are only on %s"
                                        .formatted(newest),
                        false));
    }

    /**
     * While the cluster is disarmed, a VM that was lost or failed stays with the server that it was
     * on when that began. A start that a user asked for is no move.
     */
    public static Optional<Refusal> held(Vm vm, ClusterView view, ServerName server) {
        boolean move = vm.failover().filter(f -> !f.from().equals(server)).isPresent();
        return view.disarming()
                .filter(_ -> move)
                .map(disarming -> new Refusal(server, disarming.inWords(), false));
    }

    /** What speaks against running the VM there, be it as the first of a pair or as the second. */
    public static Optional<Refusal> refusal(
            Vm vm, int memoryMiB, ServerView server, List<Refusal> asked) {
        var said =
                asked.stream()
                        .filter(refusal -> refusal.server().equals(server.name()))
                        .findFirst();
        if (said.isPresent()) {
            return said;
        }
        return unfit(vm.spec().placement(), memoryMiB, server)
                .or(() -> beingEnded(vm, server))
                .or(() -> StartProofs.obstacle(vm.spec(), server))
                .map(why -> new Refusal(server.name(), why, false));
    }

    /**
     * An earlier copy that is still being ended keeps the VM from a server. Where the newest bytes
     * are it need not wait for that, as the new start ends the copy first.
     */
    private static Optional<String> beingEnded(Vm vm, ServerView server) {
        return vm.ending().stream()
                .filter(_ -> !vm.legs().contains(server.name()))
                .filter(right -> Rights.isAt(right, server.name(), server.incarnation()))
                .findFirst()
                .map(_ ->
                        "the VM's previous instance is still stopping. If this persists, run belay doctor on that server");
    }

    static Optional<String> unfit(Placement wish, int memoryMiB, ServerView server) {
        if (!wish.allows(server.name())) {
            return Optional.of("excluded by placement.only");
        }
        if (!server.live()) {
            return Optional.of("fenced and has not rejoined");
        }
        if (!server.answers()) {
            return Optional.of(
                    server.frozen()
                            ? "not responding, and fencing is suspended because most servers are unreachable"
                            : "not responding");
        }
        if (server.maintenance().isPresent()) {
            return Optional.of(ServerExplanation.maintained(server.name()));
        }
        if (server.quarantined()) {
            return Optional.of(ServerExplanation.quarantined(server.name()));
        }
        if (server.freeMiB() < memoryMiB) {
            return Optional.of(
                    "only %d MiB of %d MiB free, %d MiB needed"
                            .formatted(server.freeMiB(), server.memoryMiB(), memoryMiB));
        }
        return Optional.empty();
    }

    /** Why a server that was asked to keep memory is not waited for any longer. */
    public static Optional<String> gone(ServerName candidate, ClusterView view) {
        var server = view.server(candidate).filter(ServerView::answers);
        if (server.isEmpty()) {
            return Optional.of("not responding");
        }
        return view.isEmptied(candidate)
                ? Optional.of(ServerExplanation.maintained(candidate))
                : Optional.empty();
    }

    public static List<Refusal> asked(List<Refusal> refusals) {
        return refusals.stream().filter(Refusal::asked).toList();
    }

    public static List<Refusal> plus(List<Refusal> refusals, ServerName server, String why) {
        var all = new ArrayList<>(asked(refusals));
        all.removeIf(refusal -> refusal.server().equals(server));
        all.add(new Refusal(server, why, true));
        return all;
    }

    /**
     * Whether the replica's server was not given up since, as far as is known here. If it does not
     * answer, it may be back in a moment.
     */
    public static boolean lives(ClusterView view, RunRight right) {
        return view.server(right.server())
                .filter(there -> there.live() && there.incarnation().equals(right.incarnation()))
                .isPresent();
    }

    /** Whether the journal would not refuse the replica a right, as far as is known here. */
    public static boolean mayBeGranted(ClusterView view, RunRight right) {
        return lives(view, right)
                && view.server(right.server()).filter(there -> !there.doubted()).isPresent();
    }

    /**
     * Whether the replica could be told now to go on alone. To choose one that cannot be told would
     * outdate the other for nothing.
     */
    public static boolean canWin(ClusterView view, RunRight right) {
        return mayBeGranted(view, right)
                && view.server(right.server())
                        .filter(ClusterView.ServerView::reachable)
                        .isPresent();
    }

    /**
     * Why a VM that should run could not start there once its instances have freed their memory.
     */
    public static Optional<String> whyNoRestart(VmState.Present state, ServerView server) {
        var spec = state.vm().spec();
        boolean holdsMemory =
                Stream.concat(
                                Rights.right(state).stream(),
                                Rights.secondary(state)
                                        .filter(_ -> state instanceof VmState.Lockstep)
                                        .stream())
                        .anyMatch(right -> right.server().equals(server.name()));
        return unfit(spec.placement(), holdsMemory ? 0 : spec.memoryMiB(), server.released())
                .filter(_ -> state.vm().isWanted());
    }
}
