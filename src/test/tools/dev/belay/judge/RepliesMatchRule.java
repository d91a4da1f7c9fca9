package dev.belay.judge;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * On port 7 the guest answers each line with its number on that connection and the line itself: a
 * reply that is lost, doubled or another connection's shows.
 */
final class RepliesMatchRule implements HistoryRule {
    private static final String NAME = "replies match requests";

    @Override
    public List<Violation> check(ChaosHistory history) {
        Map<String, Integer> requestCounts = new HashMap<>();
        var violations = new ArrayList<Violation>();
        for (var request : history.requests()) {
            if (request.port() != ClientRequest.ECHO_PORT) {
                continue;
            }
            int sequence = requestCounts.merge(request.connection(), 1, Integer::sum);
            var expected = sequence + " " + request.text();
            request.reply()
                    .filter(reply -> !reply.text().equals(expected))
                    .ifPresent(reply ->
                            violations.add(
                                    new Violation(
                                            NAME,
                                            reply.at(),
                                            request.vm(),
                                            "received '%s', expected '%s'"
                                                    .formatted(reply.text(), expected))));
        }
        return violations;
    }
}
