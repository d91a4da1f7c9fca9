package dev.belay.judge;

import dev.belay.judge.History.Span;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Reads a history, and says whether the cluster kept its promises. */
public final class Judge {
    /**
     * If the machine itself stood still for more than this part of a run, the run proves nothing.
     */
    private static final double MOST_STANDSTILL = 0.1;

    private static final List<Rule> RULES =
            List.of(
                    new OneBootAtATime(),
                    new OneIsHeard(),
                    new EachItsReply(),
                    new DisksKeepLines(),
                    new ConnectionsLive(),
                    new BackAtItsLevel());

    private Judge() {}

    /**
     * @param violations in the order of time
     * @param doubts why a history without violations proves nothing; empty: it does
     * @param report what happened, in lines for people
     */
    public record Verdict(List<Violation> violations, List<String> doubts, List<String> report) {
        public boolean isGood() {
            return violations.isEmpty() && doubts.isEmpty();
        }
    }

    public static Verdict judge(Path history) throws IOException {
        return judge(History.read(history));
    }

    public static Verdict judge(Stream<Line> history) {
        return judge(History.of(history));
    }

    private static Verdict judge(History history) {
        var violations =
                RULES.stream()
                        .flatMap(rule -> rule.broken(history).stream())
                        .sorted(Comparator.comparingLong(Violation::at))
                        .toList();
        var report = Report.of(history);
        return new Verdict(violations, doubts(history, report), report.lines());
    }

    private static List<String> doubts(History history, Report report) {
        var doubts = new ArrayList<String>();
        var length = (double) (history.end() - history.begin());
        var still = history.waits().stream().mapToLong(Span::length).sum();
        if (still > MOST_STANDSTILL * length) {
            doubts.add(
                    "the test host was stalled for %.0f %% of the run"
                            .formatted(100 * still / length));
        }
        history.faults().stream()
                .filter(fault -> fault.to() == Fault.NEVER)
                .map(fault -> fault.kind() + " on " + fault.on() + " was never repaired")
                .forEach(doubts::add);
        history.questions().stream()
                .filter(question -> question.port() == Question.DISK)
                .filter(question -> question.answer().isPresent())
                .map(Question::vm)
                .distinct()
                .filter(vm ->
                        history.disks().keySet().stream().noneMatch(copy -> copy.vm().equals(vm)))
                .map(vm -> "the disk of " + vm + " was not read at the end")
                .forEach(doubts::add);
        for (var vm : history.vms()) {
            if (history.questions().stream()
                    .noneMatch(asked -> asked.vm().equals(vm) && asked.answer().isPresent())) {
                doubts.add(vm + " never responded");
            }
        }
        if (history.faults().stream().noneMatch(Fault::wasTried)) {
            doubts.add("no faults were injected");
        }
        history.blind().stream()
                .map(vm -> "could not send ARP probes for " + vm)
                .forEach(doubts::add);
        doubts.addAll(report.missing());
        return doubts;
    }
}
