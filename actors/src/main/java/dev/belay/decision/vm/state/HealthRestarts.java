package dev.belay.decision.vm.state;

import dev.belay.decision.Component;
import dev.belay.decision.Failover;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.HealthVerdict;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.stream.Stream;

/** The conditions for restarting a VM whose {@link HealthCheck} has failed. */
public final class HealthRestarts {
    /**
     * A report may have been delayed while the guest recovered. Delayed reports arrive together, so
     * the report of its recovery would come within this time.
     */
    private static final Duration CONFIRMATION_DELAY = Duration.ofSeconds(2);

    private HealthRestarts() {}

    /** Returns whether a failed probe says nothing about the guest right now (safety rule 38). */
    public static boolean isExcused(VmState.Present state, ClusterView view) {
        boolean isSteady =
                state instanceof VmState.Running
                        || state instanceof VmState.Lockstep
                        || (state instanceof VmState.Syncing syncing
                                && syncing.purpose() != PairPurpose.MIGRATION);
        var vm = state.vm();
        return !isSteady
                || !vm.shouldRun()
                || !vm.jobs().isEmpty()
                || vm.diskLender().isPresent()
                || ReplicaIds.current(state)
                        .flatMap(replica -> view.server(replica.server()))
                        .filter(server ->
                                server.acceptsWork()
                                        && !hasFaultyDiskOrUplink(server, state.spec()))
                        .isEmpty();
    }

    private static boolean hasFaultyDiskOrUplink(ClusterView.ServerView server, VmSpec spec) {
        return server.components().stream()
                .filter(Component::isUnhealthy)
                .anyMatch(component ->
                        (component.kind() == Component.Kind.DISK
                                        && component.health() == Component.Health.FAILED)
                                || (component.kind() == Component.Kind.UPLINK
                                        && spec.nics().stream()
                                                .anyMatch(nic ->
                                                        nic.bridge().equals(component.name()))));
    }

    public static boolean shouldRestart(
            VmState.Present state, Optional<HealthVerdict> verdict, ClusterView view, Instant now) {
        return asksForRestart(state.vm(), verdict)
                && confirmsRecordedHang(state.vm(), now)
                && !isLimitReached(state.vm(), now)
                && view.disarmPeriod().isEmpty()
                && !isExcused(state, view);
    }

    private static boolean confirmsRecordedHang(Vm vm, Instant now) {
        return vm.problem()
                .filter(recorded -> asksForRestart(vm, recorded.verdict()))
                // The previous coordinator's clock may have been ahead.
                .map(recorded -> Duration.between(recorded.since(), now).abs())
                .filter(age -> age.compareTo(CONFIRMATION_DELAY) >= 0)
                .isPresent();
    }

    private static boolean asksForRestart(Vm vm, Optional<HealthVerdict> verdict) {
        return vm.spec()
                .healthCheck()
                .filter(check -> check.restart() && verdict.filter(check::isHang).isPresent())
                .isPresent();
    }

    /** If reports from the window may have been dropped, the number of restarts is unknown. */
    private static boolean isLimitReached(Vm vm, Instant now) {
        var start = now.minus(HealthCheck.RESTART_WINDOW);
        var reports = vm.failoverReports();
        return (reports.size() >= Vm.MAX_FAILOVER_REPORTS
                        && reports.getFirst().startedAt().isAfter(start))
                || restartsSince(vm, start).count()
                        >= vm.spec().healthCheck().orElseThrow().maxRestarts();
    }

    public static Stream<Failover> restartsSince(Vm vm, Instant start) {
        return vm.failoverReports().stream()
                .filter(report -> report.byHealthCheck() && report.startedAt().isAfter(start));
    }

    /**
     * Returns whether the guest has failed its check by its own fault, and no restart will follow.
     */
    public static boolean staysDown(Vm vm) {
        return vm.spec().healthCheck().isPresent()
                && vm.problem()
                        .filter(problem ->
                                problem.verdict()
                                                .filter(verdict ->
                                                        verdict.kind() != HealthVerdict.Kind.DOUBT)
                                                .isPresent()
                                        && (!asksForRestart(vm, problem.verdict())
                                                || isLimitReached(vm, problem.since())))
                        .isPresent();
    }

    public static boolean isFailing(Vm vm) {
        return vm.problem().flatMap(Vm.Problem::verdict).isPresent();
    }

    /**
     * Returns a sentence and a space if the limit keeps a hung guest from being restarted, and
     * otherwise nothing.
     */
    public static String limitNotice(Vm vm, Vm.Problem problem) {
        return asksForRestart(vm, problem.verdict()) && isLimitReached(vm, problem.since())
                ? "It is not restarted, because it has reached maxRestarts for these 24 hours. "
                : "";
    }
}
