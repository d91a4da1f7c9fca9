package dev.belay.decision.status;

import dev.belay.decision.Component.Health;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The overall health of the cluster.
 *
 * @param health {@code HEALTHY} if all VMs are running and protected and nothing needs attention,
 *     {@code FAILED} if any VM is down, {@code UNKNOWN} if this node may be isolated, and otherwise
 *     {@code DEGRADED}
 * @param summary a one-line description for users
 * @param scope the number of VMs and servers, as text
 * @param concerns the individual problems and notices to show to the operator
 */
public record HealthSummary(
        Health health,
        @WireName("sentence") String summary,
        String scope,
        @WireName("act") boolean needsAttention,
        List<Concern> concerns) {
    public HealthSummary {
        concerns = List.copyOf(concerns);
    }

    public static HealthSummary of(ObservedCluster cluster) {
        return of(cluster, cluster.vmConditions());
    }

    public static HealthSummary of(ObservedCluster cluster, Map<VmName, VmCondition> conditions) {
        var concerns = Concerns.of(cluster, conditions);
        var downVms =
                conditions.entrySet().stream()
                        .filter(vm -> vm.getValue().isDown())
                        .map(Map.Entry::getKey)
                        .toList();
        long activeCount =
                conditions.values().stream().filter(VmCondition::shouldBeRunning).count();
        var stoppingVms =
                conditions.keySet().stream()
                        .filter(vm -> conditions.get(vm) == VmCondition.STOPPING)
                        .toList();
        long unprotectedCount =
                conditions.values().stream()
                        .filter(vm -> vm.isUp() && vm != VmCondition.PROTECTED)
                        .count();
        long problemCount = concerns.stream().filter(Concern::needsAttention).count();
        var drillNotice =
                cluster.notices().stream()
                        .filter(notice -> notice.kind() == Concern.Kind.DRILL)
                        .findFirst();
        return new HealthSummary(
                overallHealth(
                        cluster,
                        downVms,
                        unprotectedCount + stoppingVms.size() + drillNotice.stream().count(),
                        problemCount),
                !cluster.isCurrent()
                        ? "This node may be isolated and is showing the last known state"
                        : downVms.isEmpty()
                                ? drillNotice
                                        .map(Concern::title)
                                        .or(() -> describeBootingVms(cluster))
                                        .orElseGet(() ->
                                                describeRunningVms(
                                                        activeCount,
                                                        unprotectedCount,
                                                        problemCount,
                                                        stoppingVms))
                                : describeDownVms(downVms, conditions.values()),
                describeScope(cluster, activeCount + stoppingVms.size()),
                problemCount > 0,
                concerns);
    }

    private static Health overallHealth(
            ObservedCluster cluster, List<VmName> downVms, long degradedCount, long problemCount) {
        if (!cluster.isCurrent()) {
            return Health.UNKNOWN;
        }
        if (!downVms.isEmpty()) {
            return Health.FAILED;
        }
        return degradedCount > 0 || problemCount > 0 ? Health.DEGRADED : Health.HEALTHY;
    }

    private static Optional<String> describeBootingVms(ObservedCluster cluster) {
        var names =
                cluster.vms().stream()
                        .filter(GuestChecks::isBooting)
                        .map(VmState.Present::name)
                        .toList();
        return names.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "%s %s booting"
                                .formatted(Phrases.joinNames(names), Phrases.isOrAre(names)));
    }

    private static String describeDownVms(
            List<VmName> downVms, Collection<VmCondition> conditions) {
        var downConditions = conditions.stream().filter(VmCondition::isDown).distinct().toList();
        return "%s %s %s"
                .formatted(
                        Phrases.joinNames(downVms),
                        Phrases.isOrAre(downVms),
                        describeDown(downConditions));
    }

    private static String describeDown(List<VmCondition> conditions) {
        if (conditions.size() == 1) {
            return VmConcerns.describe(conditions.getFirst());
        }
        return conditions.contains(VmCondition.POSSIBLY_DOWN) ? "down or possibly down" : "down";
    }

    private static String describeRunningVms(
            long activeCount, long unprotectedCount, long problemCount, List<VmName> stoppingVms) {
        if (!stoppingVms.isEmpty() && unprotectedCount == 0) {
            return "%s %s shutting down"
                    .formatted(Phrases.joinNames(stoppingVms), Phrases.isOrAre(stoppingVms));
        }
        if (activeCount == 0) {
            return "No VMs are set to run";
        }
        if (unprotectedCount > 0) {
            return unprotectedCount == activeCount
                    ? "All VMs are running, but none is protected"
                    : "All VMs are running, but %s %s not protected"
                            .formatted(
                                    Phrases.count(unprotectedCount, "VM"),
                                    unprotectedCount == 1 ? "is" : "are");
        }
        return problemCount == 0
                ? "All VMs are running and protected"
                : "All VMs are running and protected, but %s attention"
                        .formatted(
                                problemCount == 1
                                        ? "1 problem needs"
                                        : problemCount + " problems need");
    }

    private static String describeScope(ObservedCluster cluster, long activeCount) {
        long serverCount = cluster.nodes().stream().filter(ObservedNode::isServer).count();
        long standbyCount = cluster.vms().stream().filter(vm -> vm.vm().isStandby()).count();
        long stoppedCount = cluster.vms().size() - activeCount - standbyCount;
        return "%s, %s%s%s"
                .formatted(
                        Phrases.count(activeCount, "VM"),
                        Phrases.count(serverCount, "server"),
                        stoppedCount == 0
                                ? ""
                                : ", plus " + Phrases.count(stoppedCount, "stopped VM"),
                        standbyCount == 0
                                ? ""
                                : ", plus " + Phrases.count(standbyCount, "standby"));
    }
}
