package dev.belay.decision.status;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.Failover;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.OutdatedCopyEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A problem in the cluster. The operator sees it as a {@link Concern}, which also lists the
 * affected VMs.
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
    private static final int MAX_NAMED_VMS = 100;

    /** A takeover can begin this long before its server counts as fenced. */
    private static final Duration FENCING_TIME = Duration.ofSeconds(30);

    /**
     * Returns the VMs that would benefit if this problem were fixed. A quorum problem ({@code
     * VOTES}) affects every given VM.
     *
     * @param vms the VMs that are down or unprotected
     */
    List<Present> affectedVms(List<Present> vms, ClusterView view) {
        var fixedView = simulateFix.apply(view);
        boolean fixChangesView = !fixedView.equals(view);
        return vms.stream()
                .filter(state ->
                        kind == Kind.VOTES
                                || lostServer
                                        .filter(server -> hasReplicaOn(state, server))
                                        .isPresent()
                                || (fixChangesView
                                        && (wouldImprove(state, fixedView)
                                                || hasNoOtherSecondServer(state, view))))
                .toList();
    }

    /** Names the VMs that have left the lost server, since a recovered VM is no longer affected. */
    RootCause withFailoversOf(List<Present> vms) {
        var moved =
                vms.stream()
                        .filter(state ->
                                state.vm().failoverReports().stream()
                                        .anyMatch(report ->
                                                lostServer
                                                        .filter(server ->
                                                                followsLoss(report, server, since))
                                                        .isPresent()))
                        .collect(
                                Collectors.partitioningBy(
                                        state -> state.spec().level() == ProtectionLevel.SYSTEM,
                                        Collectors.mapping(Present::name, Collectors.toList())));
        var text =
                listed(" Rebooted on another server: %s.", moved.getOrDefault(false, List.of()))
                        + listed(
                                " Continued on another server: %s.",
                                moved.getOrDefault(true, List.of()));
        return new RootCause(
                kind,
                subject,
                urgency,
                since,
                title,
                explanation + text,
                remedy,
                simulateFix,
                lostServer);
    }

    static boolean followsLoss(Failover report, ServerName server, Optional<Instant> since) {
        return !report.isPlanned()
                && server.equals(report.from())
                && report.to().filter(to -> !to.equals(report.from())).isPresent()
                && since.filter(at -> report.startedAt().isAfter(at.minus(FENCING_TIME)))
                        .isPresent();
    }

    private static String listed(String template, List<VmName> vms) {
        var names = vms.stream().limit(MAX_NAMED_VMS).map(VmName::value).collect(joining(", "));
        return vms.isEmpty()
                ? ""
                : template.formatted(
                        vms.size() > MAX_NAMED_VMS
                                ? "%s and %d more".formatted(names, vms.size() - MAX_NAMED_VMS)
                                : names);
    }

    private boolean wouldImprove(Present state, ClusterView fixedView) {
        return VmCondition.of(state, fixedView) == VmCondition.PROTECTED
                || (state instanceof Waiting
                        && ServerEligibility.bestServerIncludingQuarantined(
                                        state.vm(), fixedView, List.of())
                                .isPresent())
                || lostServer
                        .filter(server -> needsSecondServer(state) && isAllowedOn(state, server))
                        .isPresent();
    }

    /** Returns whether only this server, which may be in maintenance mode, could protect the VM. */
    private boolean hasNoOtherSecondServer(Present state, ClusterView view) {
        return kind == Kind.SERVER
                && state instanceof VmState.Running
                && needsSecondServer(state)
                && view.servers().stream()
                        .map(ClusterView.ServerView::name)
                        .filter(server ->
                                isAllowedOn(state, server) && !hasReplicaOn(state, server))
                        .map(ServerName::value)
                        .toList()
                        .equals(List.of(subject));
    }

    private static boolean hasReplicaOn(Present state, ServerName server) {
        return Stream.concat(
                        ReplicaIds.current(state).stream(), ReplicaIds.secondary(state).stream())
                .map(ReplicaId::server)
                .anyMatch(server::equals);
    }

    private static boolean needsSecondServer(Present state) {
        return switch (state) {
            case Pairing s -> s.purpose() != PairPurpose.MIGRATION;
            case Syncing s -> s.purpose() != PairPurpose.MIGRATION;
            default -> state.vm().needsSecondServer();
        };
    }

    private static boolean isAllowedOn(Present state, ServerName server) {
        return state.spec().placement().allows(server);
    }

    Concern toConcern(
            List<Present> affected, Map<VmName, VmCondition> conditions, ClusterView view) {
        // Also explain why each stuck VM cannot start. That obstacle may be quicker to fix than the
        // root cause.
        var obstacles =
                affected.stream()
                        .filter(state ->
                                kind != Kind.VOTES
                                        && (state instanceof VmState.BackingOff
                                                || OutdatedCopyEligibility.advice(state, view)
                                                        .isPresent()
                                                || (state instanceof Waiting && isStuck(state))))
                        .limit(MAX_EXPLAINED_VMS)
                        .map(state ->
                                " VM %s: %s".formatted(state.name(), VmExplanation.of(state, view)))
                        .collect(joining());
        return new Concern(
                kind.name().toLowerCase(Locale.ROOT) + "/" + subject,
                kind,
                affected.stream().anyMatch(this::isStuck) ? Urgency.NOW : urgency,
                since,
                title,
                explanation + obstacles,
                remedy,
                vmNamesWithDownStatus(affected, conditions, true),
                vmNamesWithDownStatus(affected, conditions, false));
    }

    /** Returns whether the VM cannot start until an operator has fixed this problem. */
    private boolean isStuck(Present state) {
        return (state instanceof Waiting waiting && !waiting.refusals().isEmpty())
                || (state instanceof FailingOver failingOver
                        && lostServer
                                .filter(server ->
                                        failingOver.vm().hasUpToDateDisksOnlyOn(server)
                                                || !failingOver
                                                        .vm()
                                                        .terminatingReplicas()
                                                        .isEmpty())
                                .isPresent());
    }

    /**
     * Returns the names of the VMs that are down, or of all the others if {@code isDown} is false.
     */
    static List<VmName> vmNamesWithDownStatus(
            List<Present> vms, Map<VmName, VmCondition> conditions, boolean isDown) {
        return vms.stream()
                .map(vm -> vm.name())
                .filter(vm -> conditions.getOrDefault(vm, VmCondition.OFF).isDown() == isDown)
                .toList();
    }
}
