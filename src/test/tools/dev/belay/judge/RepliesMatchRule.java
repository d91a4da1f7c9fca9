package dev.belay.judge;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks the replies of the test guest's echo service. Each reply must consist of the request's
 * sequence number within its connection, followed by the request's text. This detects lost,
 * duplicate and misrouted replies.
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
            int sequenceNumber = requestCounts.merge(request.connectionId(), 1, Integer::sum);
            var expected = sequenceNumber + " " + request.text();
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
