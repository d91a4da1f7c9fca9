package dev.belay.node;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a node that is in no cluster registers its boot again. Founding a cluster uses up
 * all registrations. If the founder dies before anybody joins it, no majority would be left to
 * found the next one.
 */
final class BootRegistration {
    private final Duration joinTimeout;
    private long lastSeenGeneration;
    private @Nullable Duration generationChangedAt;

    BootRegistration(long lastSeenGeneration, Duration joinTimeout) {
        this.lastSeenGeneration = lastSeenGeneration;
        this.joinTimeout = joinTimeout;
    }

    /**
     * Returns true once for each generation that this node could not join in time.
     *
     * @param now on a monotonic clock
     */
    boolean isDueAgain(long newestGeneration, Duration now) {
        if (newestGeneration != lastSeenGeneration) {
            lastSeenGeneration = newestGeneration;
            generationChangedAt = now;
        }
        if (generationChangedAt == null || now.minus(generationChangedAt).compareTo(joinTimeout) < 0) {
            return false;
        }
        generationChangedAt = null;
        return true;
    }
}
