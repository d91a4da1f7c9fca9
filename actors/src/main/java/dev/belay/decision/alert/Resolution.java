package dev.belay.decision.alert;

import dev.belay.decision.alert.Alert.Occasion;
import dev.belay.decision.backup.BackupPlans;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Condition;
import dev.belay.decision.status.Expiry;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Decides whether a problem that has left the list is really over. It may only be hidden by a worse
 * one.
 *
 * @param reporting the nodes whose own problems are known
 */
public record Resolution(
        ObservedCluster seen,
        Map<VmName, Condition> conditions,
        BackupPlans backups,
        DrillPlan drills,
        Set<ServerName> reporting) {
    /** Begins the ID of a failing heartbeat, which belongs to whichever node leads. */
    public static final String HEARTBEAT = "heartbeat/";

    private static final Optional<Occasion> OPEN = Optional.empty();
    private static final Optional<Occasion> RESOLVED = Optional.of(Occasion.RESOLVED);
    private static final Optional<Occasion> CLOSED = Optional.of(Occasion.CLOSED);

    /** Returns how the problem ended; empty if it has not, or nobody can tell. */
    public Optional<Occasion> of(Concern concern) {
        if (!seen.isCurrent() || !seen.view().votes().areEnough()) {
            return OPEN;
        }
        var subject = concern.id().split("/", -1)[1];
        return switch (concern.kind()) {
            case VOTES, DISARMED -> RESOLVED;
            case VM -> ofVms(concern);
            case BACKUP ->
                    backups.of(new VmName(subject))
                            .map(plan -> plan.saved().isPresent() ? RESOLVED : OPEN)
                            .orElse(CLOSED);
            case DRILL -> drills.monthly().isEmpty() ? CLOSED : ofNode(subject);
            case NETWORK -> seen.nodes().stream().allMatch(Resolution::answers) ? RESOLVED : OPEN;
            case ACCESS ->
                    concern.id().startsWith(Expiry.CERTIFICATE) ? ofReport(subject) : RESOLVED;
            case SERVER, WITNESS, COMPONENT, CLOCK, FENCE_AGENT -> ofNode(subject);
            case ALERTS -> concern.id().startsWith(HEARTBEAT) ? RESOLVED : ofReport(subject);
        };
    }

    private Optional<Occasion> ofReport(String name) {
        return ofNode(name)
                .filter(end -> end == Occasion.CLOSED || reporting.contains(new ServerName(name)));
    }

    private Optional<Occasion> ofNode(String name) {
        return seen.nodes().stream()
                .filter(node -> node.name().value().equals(name))
                .findFirst()
                .map(node -> answers(node) ? RESOLVED : OPEN)
                .orElse(CLOSED);
    }

    private static boolean answers(ObservedNode node) {
        return !node.standing().isLost() && node.standing() != ObservedNode.Standing.ABSENT;
    }

    private Optional<Occasion> ofVms(Concern concern) {

        var result = RESOLVED;
        for (var vm :
                Stream.concat(concern.down().stream(), concern.unprotected().stream()).toList()) {
            var now = conditions.getOrDefault(vm, Condition.OFF);
            if (now == Condition.OFF) {
                result = CLOSED;
            } else if (concern.down().contains(vm) ? !now.isUp() : now != Condition.PROTECTED) {
                return OPEN;
            }
        }
        return result;
    }
}
