package dev.belay.decision.status;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A problem in the cluster. It becomes a {@link Concern} once the affected VMs have been
 * determined.
 *
 * @param subject identifies the problem among those of its kind
 * @param simulateFix returns the cluster view as it would be without the problem
 * @param lostServer the unavailable server, if that is the problem
 */
record RootCause(
        Kind kind,
        String subject,
        Urgency urgency,
        Optional<Instant> since,
        String title,
        String explanation,
        String remedy,
        UnaryOperator<ClusterView> simulateFix,
        Optional<ServerName> lostServer) {
    private static final int MAX_EXPLAINED_VMS = 3;

    /**
     * Returns the VMs that would benefit if this problem were fixed.
     *
     * @param vms the VMs that are down or unprotected
     */
    List<Present> affectedVms(List<Present> vms, ClusterView view) {
        var fixedView = simulateFix.apply(view);
        boolean fixChangesView = !fixedView.equals(view);
        return vms.stream()
                .filter(vm ->
                        kind == Kind.VOTES
                                || lostServer.filter(server -> hasReplicaOn(vm, server)).isPresent()
                                || (fixChangesView && wouldImprove(vm, fixedView)))
                .toList();
    }

    private boolean wouldImprove(Present vm, ClusterView fixedView) {
        return VmCondition.of(vm, fixedView) == VmCondition.PROTECTED
                || (vm instanceof Waiting
                        && ServerEligibility.bestServerAllowingQuarantine(
                                        vm.vm(), fixedView, List.of())
                                .isPresent())
                || lostServer
                        .filter(server -> needsSecondServer(vm) && isAllowedOn(vm, server))
                        .isPresent();
    }

    private static boolean hasReplicaOn(Present vm, ServerName server) {
        return Stream.concat(RunRights.current(vm).stream(), RunRights.secondary(vm).stream())
                .map(RunRight::server)
                .anyMatch(server::equals);
    }

    private static boolean needsSecondServer(Present vm) {
        return switch (vm) {
            case Pairing s -> s.purpose() != PairPurpose.MIGRATION;
            case Syncing s -> s.purpose() != PairPurpose.MIGRATION;
            default -> vm.vm().needsSecondServer();
        };
    }

    private static boolean isAllowedOn(Present vm, ServerName server) {
        return vm.spec().placement().allows(server);
    }

    Concern toConcern(
            List<Present> affected, Map<VmName, VmCondition> conditions, ClusterView view) {
        // Also explain why each stuck VM cannot start. That obstacle may be quicker to fix than the
        // root cause.
        var obstacles =
                affected.stream()
                        .filter(vm ->
                                kind != Kind.VOTES
                                        && (vm instanceof VmState.BackingOff
                                                || (vm instanceof Waiting && isStuck(vm))))
                        .limit(MAX_EXPLAINED_VMS)
                        .map(vm -> " VM %s: %s".formatted(vm.name(), VmExplanation.of(vm, view)))
                        .collect(joining());
        return new Concern(
                kind.name().toLowerCase(Locale.ROOT) + "/" + subject,
                kind,
                affected.stream().anyMatch(this::isStuck) ? Urgency.NOW : urgency,
                since,
                title,
                explanation + obstacles,
                remedy,
                vmNames(affected, conditions, true),
                vmNames(affected, conditions, false));
    }

    /** Returns whether the VM cannot start until an operator has fixed this problem. */
    private boolean isStuck(Present vm) {
        return (vm instanceof Waiting waiting && !waiting.refusals().isEmpty())
                || (vm instanceof FailingOver failingOver
                        && lostServer
                                .filter(server ->
                                        failingOver.vm().isUpToDateOnlyOn(server)
                                                || !failingOver
                                                        .vm()
                                                        .terminatingReplicas()
                                                        .isEmpty())
                                .isPresent());
    }

    static List<VmName> vmNames(
            List<Present> vms, Map<VmName, VmCondition> conditions, boolean selectDown) {
        return vms.stream()
                .map(vm -> vm.name())
                .filter(vm -> conditions.getOrDefault(vm, VmCondition.OFF).isDown() == selectDown)
                .toList();
    }
}
