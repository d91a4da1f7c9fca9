package dev.belay.judge;

import dev.belay.judge.History.Copy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What a guest said was on its disk is there, once and in its place, on every copy of the disk. A
 * line whose outcome is unknown may be there once or not at all.
 */
final class DisksKeepLines implements Rule {
    private static final String NAME = "no acknowledged write is lost";
    private static final String FAILED = "error:";

    @Override
    public List<Violation> broken(History history) {
        var found = new ArrayList<Violation>();
        history.disks()
                .forEach((copy, lines) -> {
                    var asked = new HashMap<String, Question>();
                    history.questions().stream()
                            .filter(question -> question.port() == Question.DISK)
                            .filter(question -> question.vm().equals(copy.vm()))
                            .forEach(question -> asked.put(question.text(), question));
                    var judging =
                            new Judging(
                                    copy,
                                    lines,
                                    history.had().getOrDefault(copy.vm(), 0L),
                                    asked,
                                    history.end(),
                                    found);
                    judging.acknowledged(history.reverts());
                    judging.strangers();
                    judging.order();
                });
        return found;
    }

    private record Judging(
            Copy copy,
            Map<Long, String> lines,
            long had,
            Map<String, Question> asked,
            long end,
            List<Violation> found) {

        void acknowledged(List<Revert> reverts) {
            for (var question : asked.values()) {
                question.answer()
                        .filter(answer -> !answer.text().startsWith(FAILED))
                        .ifPresent(answer -> {
                            long number = Long.parseLong(answer.text());
                            var there = lines.getOrDefault(number, "nothing");
                            boolean isThere = there.equals(question.text());
                            if (isThere
                                    && reverts.stream()
                                            .anyMatch(revert ->
                                                    revert.mustDiscard(question, answer.at()))) {
                                report(
                                        answer.at(),
                                        "line %d, '%s', survived a revert"
                                                .formatted(number, there));
                            }
                            if (!isThere
                                    && reverts.stream()
                                            .noneMatch(revert ->
                                                    revert.mayDiscard(question, answer.at()))) {
                                report(
                                        answer.at(),
                                        "line %d was acknowledged as '%s', but the disk has %s"
                                                .formatted(number, question.text(), there));
                            }
                        });
            }
        }

        void strangers() {
            Set<String> seen = new HashSet<>();
            lines.forEach((number, text) -> {
                if (number <= had) {
                    return;
                }
                if (!asked.containsKey(text)) {
                    report(end, "line %d, '%s', was never sent".formatted(number, text));
                } else if (!seen.add(text)) {
                    report(end, "line %d, '%s', is duplicated".formatted(number, text));
                }
            });
        }

        /** Checks that no line stands before one that was acknowledged before it was asked for. */
        void order() {
            long soonest = Long.MAX_VALUE;
            var earlier = "";
            for (var text : List.copyOf(lines.values()).reversed()) {
                var question = asked.get(text);
                if (question == null) {
                    continue;
                }
                if (soonest < question.asked()) {
                    report(
                            question.asked(),
                            "'%s' is stored before '%s', but was sent after that line was acknowledged"
                                    .formatted(text, earlier));
                }
                long at = question.answer().map(Question.Answer::at).orElse(Long.MAX_VALUE);
                if (at < soonest) {
                    soonest = at;
                    earlier = text;
                }
            }
        }

        private void report(long at, String what) {
            found.add(
                    new Violation(
                            NAME, at, copy.vm(), "disk on %s: %s".formatted(copy.server(), what)));
        }
    }
}
