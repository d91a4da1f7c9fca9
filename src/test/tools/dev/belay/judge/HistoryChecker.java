package dev.belay.judge;

import dev.belay.judge.ChaosHistory.Span;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Checks the recorded history of a chaos test run against the cluster's guarantees. */
public final class HistoryChecker {
    /**
     * A run is inconclusive if the test host was stalled for more than this fraction of the time.
     */
    private static final double MAX_STALL_FRACTION = 0.1;

    private static final List<HistoryRule> RULES =
            List.of(
                    new SingleBootRule(),
                    new SingleSenderRule(),
                    new RepliesMatchRule(),
                    new NoLostWritesRule(),
                    new ConnectionsSurviveRule(),
                    new NoNeedlessRebootRule(),
                    new DamageRepairedRule(),
                    new AlertsAreTrueRule(),
                    new ProtectionRestoredRule());

    private HistoryChecker() {}

    /**
     * The result of a check.
     *
     * @param violations the violated guarantees, in chronological order
     * @param inconclusiveReasons problems with the test run itself that could have hidden
     *     violations
     * @param report a human-readable summary of the run
     */
    public record Verdict(
            List<Violation> violations, List<String> inconclusiveReasons, List<String> report) {
        public boolean isPassing() {
            return violations.isEmpty() && inconclusiveReasons.isEmpty();
        }
    }

    public static Verdict check(Path history) throws IOException {
        return check(ChaosHistory.read(history));
    }

    public static Verdict check(Stream<HistoryLine> history) {
        return check(ChaosHistory.of(history));
    }

    private static Verdict check(ChaosHistory history) {
        var violations =
                RULES.stream()
                        .flatMap(rule -> rule.check(history).stream())
                        .sorted(Comparator.comparingLong(Violation::at))
                        .toList();
        var report = ChaosReport.of(history);
        return new Verdict(violations, inconclusiveReasons(history, report), report.lines());
    }

    private static List<String> inconclusiveReasons(ChaosHistory history, ChaosReport report) {
        var reasons = new ArrayList<String>();
        var runNanos = (double) (history.endedAt() - history.startedAt());
        var stalledNanos = history.stalls().stream().mapToLong(Span::length).sum();
        if (stalledNanos > MAX_STALL_FRACTION * runNanos) {
            reasons.add(
                    "the test host was stalled for %.0f %% of the run"
                            .formatted(100 * stalledNanos / runNanos));
        }
        history.faults().stream()
                .filter(fault -> fault.repairedAt() == RecordedFault.NEVER)
                .map(fault -> fault.kind() + " on " + fault.nodes() + " was never repaired")
                .forEach(reasons::add);
        history.requests().stream()
                .filter(request -> request.port() == ClientRequest.DISK_PORT)
                .filter(request -> request.reply().isPresent())
                .map(ClientRequest::vm)
                .distinct()
                .filter(vm ->
                        history.diskDumps().keySet().stream()
                                .noneMatch(diskCopy -> diskCopy.vm().equals(vm)))
                .map(vm -> "the disk of " + vm + " was not read at the end")
                .forEach(reasons::add);
        for (var vm : history.vms()) {
            if (history.requests().stream()
                    .noneMatch(request -> request.vm().equals(vm) && request.reply().isPresent())) {
                reasons.add(vm + " never responded");
            }
        }
        if (history.faults().stream().noneMatch(RecordedFault::countsAsTested)) {
            reasons.add("no faults were injected");
        }
        history.unprobedVms().stream()
                .map(vm -> "could not send ARP probes for " + vm)
                .forEach(reasons::add);
        reasons.addAll(report.missingCoverage());
        return reasons;
    }
}
