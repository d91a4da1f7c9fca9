package dev.belay.decision.status;

import dev.belay.decision.Decision;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.life.Context;
import dev.belay.decision.vm.life.VmLife;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Proposes live migrations: first those that separate VMs or return them to a preferred server, and
 * then those that even out free memory. No VM is moved twice.
 */
public final class Spread {
    /** Each move takes minutes, so a longer plan would be out of date before its end. */
    public static final int MAX_MOVES = 50;

    public record Move(VmName vm, ServerName from, ServerName to, String why) {}

    private final List<Move> moves = new ArrayList<>();
    private final Instant at;
    private ClusterView view;

    private Spread(ClusterView view, Instant at) {
        this.view = view;
        this.at = at;
    }

    public static List<Move> propose(List<VmState.Present> vms, ClusterView view, Instant at) {
        var spread = new Spread(view, at);
        var movable =
                vms.stream()
                        .filter(vm ->
                                vm instanceof VmState.Running || vm instanceof VmState.Lockstep)
                        .filter(vm ->
                                vm.vm().place().isEmpty()
                                        && Explanation.protection(vm, view)
                                                == Explanation.Protection.PROTECTED)
                        .sorted(
                                Comparator.comparingInt(
                                        (VmState.Present vm) -> -vm.vm().spec().memoryMiB()))
                        .toList();
        movable.forEach(vm -> spread.consider(vm, false));
        // A lockstep VM needs its memory on both servers, whichever is the primary.
        movable.stream()
                .filter(VmState.Running.class::isInstance)
                .forEach(vm -> spread.consider(vm, true));
        return List.copyOf(spread.moves);
    }

    private void consider(VmState.Present vm, boolean byMemory) {
        var spec = vm.vm().spec();
        if (moves.size() >= MAX_MOVES
                || moves.stream().anyMatch(move -> move.vm().equals(spec.name()))) {
            return;
        }
        var from = Rights.right(vm).map(RunRight::server).flatMap(view::server).orElseThrow();
        for (var to : Candidates.sorted(spec, view).toList()) {
            var why = reason(spec, from, to, byMemory);
            if (why.isPresent() && to.sick(spec).isEmpty() && isAccepted(vm, to.name())) {
                moves.add(new Move(spec.name(), from.name(), to.name(), why.get()));
                boolean isThere =
                        vm instanceof VmState.Lockstep pair
                                && pair.secondary().server().equals(to.name());
                int memory = isThere ? 0 : spec.memoryMiB();
                view =
                        view.with(from.withFree(from.freeMiB() + memory))
                                .with(to.withFree(to.freeMiB() - memory))
                                .withMoved(spec.name(), to.name());
                return;
            }
        }
    }

    private Optional<String> reason(
            VmSpec spec, ClusterView.ServerView from, ClusterView.ServerView to, boolean byMemory) {
        long rivals = view.rivals(spec, to.name()) - view.rivals(spec, from.name());
        int rank = rank(spec, to.name()) - rank(spec, from.name());
        if (rivals != 0) {
            return Optional.of("it shares its server with a VM that it should stay apart from")
                    .filter(_ -> rivals < 0);
        }
        if (rank != 0) {
            return Optional.of("its placement prefers that server").filter(_ -> rank < 0);
        }
        // With a smaller difference, the move would only reverse the imbalance.
        return Optional.of("that server has more free memory")
                .filter(_ -> byMemory && to.freeMiB() - from.freeMiB() >= 2L * spec.memoryMiB());
    }

    private static int rank(VmSpec spec, ServerName server) {
        return spec.placement().prefer().contains(server)
                ? 0
                : spec.placement().avoid().contains(server) ? 2 : 1;
    }

    private boolean isAccepted(VmState.Present vm, ServerName to) {
        return VmLife.decide(vm, new Context(at, "spread", view), new VmInput.Move(to))
                instanceof Decision.Accepted;
    }

    /** Tells of VMs that share a server but should not, once another server could take one. */
    static Optional<Concern> concern(ObservedCluster seen) {
        var view = seen.view();
        var together =
                seen.vms().stream()
                        .filter(vm -> vm.vm().spec().placement().apart().isPresent())
                        .filter(vm ->
                                Rights.right(vm)
                                        .filter(right ->
                                                hasBetterServer(
                                                        vm.vm().spec(), right.server(), view))
                                        .isPresent())
                        .map(vm -> vm.vm().spec().name())
                        .toList();
        return Optional.of(together)
                .filter(names -> !names.isEmpty())
                .map(names ->
                        new Concern(
                                "apart/cluster",
                                Concern.Kind.VM,
                                Concern.Urgency.NONE,
                                Optional.empty(),
                                "VMs that should stay apart share a server",
                                "This affects %s. To separate them, run: belay spread"
                                        .formatted(Phrase.list(names)),
                                "",
                                List.of(),
                                List.of()));
    }

    private static boolean hasBetterServer(VmSpec spec, ServerName here, ClusterView view) {
        long rivals = view.rivals(spec, here);
        return rivals > 0
                && view.servers().stream()
                        .anyMatch(other ->
                                other.answers()
                                        && other.maintenance().isEmpty()
                                        && spec.placement().allows(other.name())
                                        && view.rivals(spec, other.name()) < rivals);
    }
}
