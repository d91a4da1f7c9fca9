package dev.belay.feature.site;

import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Collections;
import java.util.List;

/** Shares a rate between threads. This class is thread-safe. */
final class Pacer {
    private TimeMark freeAt = TimeMark.now();

    /** Returns how long to wait after these bytes were sent, which took the given time. */
    synchronized Duration delayAfter(long bytes, Duration spent, double megabitsPerSecond) {
        var cost = Duration.ofNanos((long) (bytes * 8_000 / megabitsPerSecond));
        // Only the time of this call counts as credit, so that a pause allows no burst.
        var backlog = Collections.max(List.of(freeAt.elapsed().negated(), spent.negated()));
        var delay = backlog.plus(cost);
        freeAt = TimeMark.after(delay);
        return delay.isNegative() ? Duration.ZERO : delay;
    }
}
