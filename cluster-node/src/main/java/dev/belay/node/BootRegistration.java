package dev.belay.node;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a starting node must register its boot in the Raft log again.
 *
 * <p>Each newly formed Pekko cluster is called a generation. Forming one requires boot records from
 * a majority of the Raft voters, and uses those records up. If the founding node dies before any
 * other node joins, the waiting nodes must register again, or no further generation can be formed.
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
     * Returns true if the newest generation was formed but this node failed to join it in time.
     * Returns true at most once per generation.
     *
     * @param now the current time on a monotonic clock
     */
    boolean shouldRegisterAgain(long newestGeneration, Duration now) {
        if (newestGeneration != lastSeenGeneration) {
            lastSeenGeneration = newestGeneration;
            generationChangedAt = now;
        }
        if (generationChangedAt == null
                || now.minus(generationChangedAt).compareTo(joinTimeout) < 0) {
            return false;
        }
        generationChangedAt = null;
        return true;
    }
}
