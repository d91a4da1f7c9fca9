package dev.belay.decision.alert;

import dev.belay.decision.Component;
import dev.belay.decision.alert.Alert.Transition;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.BackupDamageConcern;
import dev.belay.decision.status.BackupJobConcerns;
import dev.belay.decision.status.ClusterLogConcerns;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.ValidityPeriod;
import dev.belay.decision.status.VmCondition;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Decides whether a problem (a {@link Concern}) has really ended. A problem can disappear from the
 * problem list merely because a worse problem hides it. A problem ends as {@code RESOLVED} if it
 * was fixed, or as {@code CLOSED} if its subject was removed or turned off.
 *
 * @param reportingNodes the nodes that have reported their local problems
 */
public record ResolutionChecker(
        ObservedCluster cluster,
        Map<VmName, VmCondition> conditions,
        BackupPlans backups,
        DrillPlan drills,
        Set<ServerName> reportingNodes) {
    /**
     * The ID prefix of the problem that is raised when the alerting heartbeat fails. That problem
     * belongs to the current leader, not to a fixed node.
     */
    public static final String HEARTBEAT_ID_PREFIX = "heartbeat/";

    private static final Optional<Transition> STILL_OPEN = Optional.empty();
    private static final Optional<Transition> RESOLVED = Optional.of(Transition.RESOLVED);
    private static final Optional<Transition> CLOSED = Optional.of(Transition.CLOSED);

    /**
     * Returns how the problem ended, or empty if it persists or its state is unknown. The problem's
     * ID has the form {@code kind/subject}. The kind {@code VOTES} concerns the quorum, and {@code
     * DISARMED} means that failover is disabled.
     */
    public Optional<Transition> outcome(Concern concern) {
        if (!cluster.isCurrent() || !cluster.view().quorum().hasQuorum()) {
            return STILL_OPEN;
        }
        if (concern.id().startsWith(BackupJobConcerns.ID_PREFIX)
                || concern.id().startsWith(BackupDamageConcern.ID_PREFIX)) {
            return RESOLVED;
        }
        var subject = concern.id().split("/", -1)[1];
        if (concern.id().startsWith(ClusterLogConcerns.ID_PREFIX)) {
            return selfReportedOutcome(subject);
        }
        return switch (concern.kind()) {
            case VOTES, DISARMED, SITE -> RESOLVED;
            case VM ->
                    concern.affectedVms().isEmpty() ? noticeOutcome(subject) : vmOutcome(concern);
            case BACKUP ->
                    backups.find(new VmName(subject))
                            .map(plan -> plan.lastSuccess().isPresent() ? RESOLVED : STILL_OPEN)
                            .orElse(CLOSED);
            case DRILL -> drills.schedule().isEmpty() ? CLOSED : nodeOutcome(subject);
            case NETWORK ->
                    cluster.nodes().stream().allMatch(ResolutionChecker::isResponding)
                            ? RESOLVED
                            : STILL_OPEN;
            case ACCESS ->
                    concern.id().startsWith(ValidityPeriod.CERTIFICATE_CONCERN_PREFIX)
                            ? selfReportedOutcome(subject)
                            : RESOLVED;
            case SERVER ->
                    nodeOutcome(subject)
                            .filter(_ ->
                                    concern.affectedVms().stream().noneMatch(this::isRecovering));
            case COMPONENT ->
                    nodeOutcome(subject)
                            .flatMap(outcome ->
                                    outcome == Transition.CLOSED
                                            ? CLOSED
                                            : componentOutcome(concern));
            case WITNESS, CLOCK, FENCE_AGENT -> nodeOutcome(subject);
            case ALERTS ->
                    concern.id().startsWith(HEARTBEAT_ID_PREFIX)
                            ? RESOLVED
                            : selfReportedOutcome(subject);
        };
    }

    /**
     * Returns the outcome of a problem that only the affected node can detect. Such a problem
     * counts as resolved only if that node has sent a report.
     */
    private Optional<Transition> selfReportedOutcome(String nodeName) {
        return nodeOutcome(nodeName)
                .filter(transition ->
                        transition == Transition.CLOSED
                                || reportingNodes.contains(new ServerName(nodeName)));
    }

    private Optional<Transition> nodeOutcome(String nodeName) {
        return cluster.nodes().stream()
                .filter(node -> node.name().value().equals(nodeName))
                .findFirst()
                .map(node -> isResponding(node) ? RESOLVED : STILL_OPEN)
                .orElse(CLOSED);
    }

    /** After a reboot, a failed part is not listed until its sensor has answered. */
    private Optional<Transition> componentOutcome(Concern concern) {
        var id = concern.id().split("/", 4);
        var kind =
                Stream.of(Component.Kind.values())
                        .filter(each ->
                                each.describesRedundancy()
                                        && id.length == 4
                                        && each.name().equals(id[2]))
                        .findFirst();
        if (kind.isEmpty()) {
            return RESOLVED;
        }
        var repaired = new Component(kind.get(), id[3], Component.Health.HEALTHY, "");
        var components =
                cluster.view()
                        .server(new ServerName(id[1]))
                        .map(ServerView::components)
                        .orElse(List.of());
        if (components.contains(repaired)) {
            return RESOLVED;
        }
        return components.isEmpty()
                        || components.stream()
                                .anyMatch(other ->
                                        other.isSameComponent(repaired)
                                                || other.hidesHealthOf(repaired))
                ? STILL_OPEN
                : CLOSED;
    }

    private static boolean isResponding(ObservedNode node) {
        return !node.status().isLost() && node.status() != ObservedNode.Status.ABSENT;
    }

    private Optional<Transition> vmOutcome(Concern concern) {

        var result = RESOLVED;
        for (var vm :
                Stream.concat(concern.downVms().stream(), concern.unprotectedVms().stream())
                        .toList()) {
            var condition = conditions.getOrDefault(vm, VmCondition.OFF);
            if (condition == VmCondition.OFF) {
                result = CLOSED;
            } else if (concern.downVms().contains(vm)
                    ? !condition.isUp() || isBooting(vm)
                    : condition != VmCondition.PROTECTED) {
                return STILL_OPEN;
            }
        }
        return result;
    }

    /** A notice about a VM, such as of a restart, lasts until its guest is up. */
    private Optional<Transition> noticeOutcome(String subject) {
        return cluster.vms().stream()
                        .anyMatch(vm ->
                                vm.name().value().equals(subject) && GuestChecks.isBooting(vm))
                ? STILL_OPEN
                : RESOLVED;
    }

    /** A server's failure is over once its VMs have their second copies back. */
    private boolean isRecovering(VmName vm) {
        return conditions.get(vm) == VmCondition.SYNCING
                || conditions.get(vm) == VmCondition.STARTING
                || isBooting(vm);
    }

    private boolean isBooting(VmName name) {
        return cluster.vms().stream()
                .anyMatch(vm -> vm.name().equals(name) && GuestChecks.isBooting(vm));
    }
}
