package dev.belay.node;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a node that is in no cluster registers its boot again. Founding a cluster uses up
 * all registrations. If the founder dies before anybody joins it, no majority would be left to
 * found the next one.
 */
final class BootRegistration {
    private final Duration timeToJoin;
    private long generation;
    private @Nullable Duration usedUpAt;

    BootRegistration(long generation, Duration timeToJoin) {
        this.generation = generation;
        this.timeToJoin = timeToJoin;
    }

    /**
     * Returns true once for each generation that this node could not join in time.
     *
     * @param now on a monotonic clock
     */
    boolean isDueAgain(long newestGeneration, Duration now) {
        if (newestGeneration != generation) {
            generation = newestGeneration;
            usedUpAt = now;
        }
        if (usedUpAt == null || now.minus(usedUpAt).compareTo(timeToJoin) < 0) {
            return false;
        }
        usedUpAt = null;
        return true;
    }
}
