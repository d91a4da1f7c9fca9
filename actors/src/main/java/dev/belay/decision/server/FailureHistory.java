package dev.belay.decision.server;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Tracks a server's recent failures. A server that fails repeatedly is quarantined. This record has
 * no clock: external timers expire old failures and lift the quarantine.
 *
 * @param count the total number of failures
 * @param recent the sequence numbers (starting at 1) of the failures within {@link #WINDOW}, oldest
 *     first. At most {@link #QUARANTINE_THRESHOLD} are kept
 * @param quarantined whether VMs are placed on this server only as a last resort
 */
public record FailureHistory(long count, List<Long> recent, boolean quarantined) {
    public static final int QUARANTINE_THRESHOLD = 3;

    public static final Duration WINDOW = Duration.ofHours(1);

    public static final FailureHistory NONE = new FailureHistory(0, List.of(), false);

    public FailureHistory {
        recent = List.copyOf(recent);
    }

    FailureHistory withFailure(long failureNumber) {
        var updated = new ArrayList<>(recent);
        updated.add(failureNumber);
        return new FailureHistory(
                failureNumber,
                updated.subList(Math.max(0, updated.size() - QUARANTINE_THRESHOLD), updated.size()),
                quarantined);
    }

    FailureHistory withoutFailure(long failureNumber) {
        return new FailureHistory(
                count,
                recent.stream().filter(number -> number != failureNumber).toList(),
                quarantined);
    }

    FailureHistory withQuarantine() {
        return new FailureHistory(count, recent, true);
    }

    FailureHistory withoutRecentFailuresOrQuarantine() {
        return new FailureHistory(count, List.of(), false);
    }
}
