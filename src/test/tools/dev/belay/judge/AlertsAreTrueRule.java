package dev.belay.judge;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;

/** Checks that no alert flaps, stays open after its problem, or is missing. */
final class AlertsAreTrueRule implements HistoryRule {
    private static final String NAME = "alerts are true";

    /** Leaves time for detection, an election, other faults and the alert's own delay. */
    private static final Duration MUST_ALERT_AFTER = Duration.ofSeconds(60);

    /** A problem is reported this long after its last cause at most, unless it heals itself. */
    private static final Duration ALERT_DELAY = Duration.ofSeconds(30);

    @Override
    public List<Violation> check(ChaosHistory history) {
        var violations = new ArrayList<Violation>();
        var lastById = new HashMap<String, HistoryLine>();
        for (var line : history.alerts()) {
            if (line.event().equals("problems")) {
                var problems = List.of(line.field("ids").split(",", -1));
                lastById.values().stream()
                        .filter(alert ->
                                !isResolution(alert) && !problems.contains(alert.field("id")))
                        .forEach(alert -> violations.add(violation(alert, "was never resolved")));
                violations.addAll(missingAlerts(history));
                continue;
            }
            var previous = lastById.put(line.field("id"), line);
            if (previous != null
                    && isResolution(previous)
                    && !isResolution(line)
                    && !hasCause(history, previous.at() - ALERT_DELAY.toNanos(), line.at())) {
                violations.add(
                        violation(
                                line, "was sent again after its resolution, without a new fault"));
            }
        }
        return violations;
    }

    private static boolean hasCause(ChaosHistory history, long from, long to) {
        return history.wasTestHostStalled(from, to)
                || history.faults().stream()
                        .anyMatch(fault -> fault.injectedAt() >= from && fault.injectedAt() <= to);
    }

    private static List<Violation> missingAlerts(ChaosHistory history) {
        return history.faults().stream()
                .filter(fault ->
                        fault.kind().equals("power")
                                && !fault.refused()
                                && fault.repairedAt() - fault.injectedAt()
                                        > MUST_ALERT_AFTER.toNanos())
                .filter(fault -> !hasAlert(history, fault))
                .map(fault ->
                        new Violation(
                                NAME,
                                fault.injectedAt(),
                                fault.targetVm(),
                                "no alert said that %s was down".formatted(fault.nodes())))
                .toList();
    }

    /** An alert that is still open from an earlier fault counts too. */
    private static boolean hasAlert(ChaosHistory history, RecordedFault fault) {
        var node = fault.nodes().getFirst();
        var ids = Set.of("server/" + node, "witness/" + node, "votes/cluster");
        var alerts =
                history.alerts().stream()
                        .filter(line ->
                                line.event().equals("alert")
                                        && ids.contains(line.field("id"))
                                        && line.at() <= fault.repairedAt())
                        .toList();
        return alerts.stream()
                .anyMatch(alert ->
                        !isResolution(alert)
                                && (alert.at() >= fault.injectedAt()
                                        || alerts.stream()
                                                .noneMatch(later ->
                                                        later.at() > alert.at()
                                                                && later.field("id")
                                                                        .equals(
                                                                                alert.field(
                                                                                        "id")))));
    }

    private static boolean isResolution(HistoryLine alert) {
        return Set.of("RESOLVED", "CLOSED").contains(alert.field("occasion"));
    }

    private static Violation violation(HistoryLine alert, String problem) {
        return new Violation(
                NAME,
                alert.at(),
                "",
                "the alert \"%s\" %s".formatted(alert.field("text"), problem));
    }
}
