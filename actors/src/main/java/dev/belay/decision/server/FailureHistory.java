package dev.belay.decision.server;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * How often a server was lost, as far as it counts. Time comes in from outside: somebody says that
 * a loss is an hour old, or that the server has been up for long enough.
 *
 * @param count of all losses ever; each is known by its number, from 1
 * @param recent numbers of those that are not old yet, oldest first, at most {@link #QUARANTINE_THRESHOLD}
 * @param quarantined lost so often in a short time that it gets no new VMs
 */
public record FailureHistory(long count, List<Long> recent, boolean quarantined) {
    /** So many losses within the window put a server into quarantine. */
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
                failureNumber, updated.subList(Math.max(0, updated.size() - QUARANTINE_THRESHOLD), updated.size()), quarantined);
    }

    FailureHistory withoutFailure(long failureNumber) {
        return new FailureHistory(
                count, recent.stream().filter(failure -> failure != failureNumber).toList(), quarantined);
    }

    FailureHistory withQuarantine() {
        return new FailureHistory(count, recent, true);
    }

    FailureHistory cleared() {
        return new FailureHistory(count, List.of(), false);
    }
}
