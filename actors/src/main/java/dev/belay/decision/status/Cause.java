package dev.belay.decision.status;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.fit.Candidates;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A concern before it is known which VMs it hurts.
 *
 * @param about names it among those of its kind
 * @param cured the cluster as it would be without it
 * @param lost the server that is away, if that is the cause
 */
record Cause(
        Kind kind,
        String about,
        Urgency urgency,
        Optional<Instant> since,
        String title,
        String why,
        String todo,
        UnaryOperator<ClusterView> cured,
        Optional<ServerName> lost) {
    private static final int MAX_EXPLAINED = 3;

    /** Those of these VMs, which are not well, that would be better without it. */
    List<Present> hurt(List<Present> vms, ClusterView view) {
        var without = cured.apply(view);
        boolean isCurable = !without.equals(view);
        return vms.stream()
                .filter(vm ->
                        kind == Kind.VOTES
                                || lost.filter(server -> isOn(vm, server)).isPresent()
                                || (isCurable && isBetter(vm, without)))
                .toList();
    }

    private boolean isBetter(Present vm, ClusterView without) {
        return Condition.of(vm, without) == Condition.PROTECTED
                || (vm instanceof Waiting
                        && Candidates.refuge(vm.vm(), without, List.of()).isPresent())
                || lost.filter(server -> lacksSecond(vm) && isAllowed(vm, server)).isPresent();
    }

    private static boolean isOn(Present vm, ServerName server) {
        return Stream.concat(Rights.right(vm).stream(), Rights.secondary(vm).stream())
                .map(RunRight::server)
                .anyMatch(server::equals);
    }

    private static boolean lacksSecond(Present vm) {
        return switch (vm) {
            case Pairing s -> s.purpose() != PairPurpose.MIGRATION;
            case Copying s -> s.purpose() != PairPurpose.MIGRATION;
            default -> vm.vm().wantsSecond();
        };
    }

    private static boolean isAllowed(Present vm, ServerName server) {
        return vm.vm().spec().placement().allows(server);
    }

    Concern with(List<Present> hurt, Map<VmName, Condition> conditions, ClusterView view) {
        // A VM may be stuck for a reason of its own, which is quicker to fix than this cause.
        var obstacles =
                hurt.stream()
                        .filter(vm ->
                                kind != Kind.VOTES
                                        && (vm instanceof VmState.BackingOff
                                                || (vm instanceof Waiting && isStuck(vm))))
                        .limit(MAX_EXPLAINED)
                        .map(vm ->
                                " VM %s: %s"
                                        .formatted(vm.vm().spec().name(), Explanation.of(vm, view)))
                        .collect(Collectors.joining());
        return new Concern(
                kind.name().toLowerCase(java.util.Locale.ROOT) + "/" + about,
                kind,
                hurt.stream().anyMatch(this::isStuck) ? Urgency.NOW : urgency,
                since,
                title,
                why + obstacles,
                todo,
                names(hurt, conditions, true),
                names(hurt, conditions, false));
    }

    /** Whether the VM does not start before somebody has mended this. */
    private boolean isStuck(Present vm) {
        return (vm instanceof Waiting waiting && !waiting.refusals().isEmpty())
                || (vm instanceof FailingOver lostVm
                        && lost.filter(server ->
                                        lostVm.vm().isOnlyOn(server)
                                                || !lostVm.vm().ending().isEmpty())
                                .isPresent());
    }

    static List<VmName> names(List<Present> vms, Map<VmName, Condition> conditions, boolean down) {
        return vms.stream()
                .map(vm -> vm.vm().spec().name())
                .filter(vm -> conditions.getOrDefault(vm, Condition.OFF).isDown() == down)
                .toList();
    }
}
