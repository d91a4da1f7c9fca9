package dev.belay.judge;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * On port 7 the guest answers each line with its number on that connection and the line itself: a
 * reply that is lost, doubled or another connection's shows.
 */
final class EachItsReply implements Rule {
    private static final String NAME = "replies match requests";

    @Override
    public List<Violation> broken(History history) {
        Map<String, Integer> asked = new HashMap<>();
        var found = new ArrayList<Violation>();
        for (var question : history.questions()) {
            if (question.port() != Question.ECHO) {
                continue;
            }
            int number = asked.merge(question.connection(), 1, Integer::sum);
            var expected = number + " " + question.text();
            question.answer()
                    .filter(answer -> !answer.text().equals(expected))
                    .ifPresent(answer ->
                            found.add(
                                    new Violation(
                                            NAME,
                                            answer.at(),
                                            question.vm(),
                                            "received '%s', expected '%s'"
                                                    .formatted(answer.text(), expected))));
        }
        return found;
    }
}
