package dev.belay.link;

import dev.belay.os.TimeMark;
import java.time.Duration;

/**
 * Postpones a Raft election while traffic moves to another link. TCP's retransmission comes after
 * the election timeout, but a longer timeout would slow down every failover. A dead leader is
 * silent on all links, and causes no delay.
 */
final class ElectionDelay {
    private static final Duration DELAY = Duration.ofMillis(400);

    /** Keeps a flapping link from preventing elections (safety rule 12). */
    private static final Duration MIN_INTERVAL = Duration.ofSeconds(2);

    private TimeMark end = TimeMark.now();
    private TimeMark nextAllowed = TimeMark.now();

    /** Returns how long to wait. All requests of one election get the same end. */
    synchronized Duration remaining(Duration sinceDisturbance) {
        if (sinceDisturbance.compareTo(DELAY) < 0 && nextAllowed.hasPassed()) {
            end = TimeMark.after(DELAY.minus(sinceDisturbance));
            nextAllowed = TimeMark.after(MIN_INTERVAL);
        }
        return end.remaining();
    }
}
