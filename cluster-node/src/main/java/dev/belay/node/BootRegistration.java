package dev.belay.node;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a starting node must register its boot in the Raft log again.
 *
 * <p>Each newly formed Pekko cluster is called a generation. Forming a generation requires
 * registrations from a majority of the Raft voters, and each registration counts only once. If the
 * founding node dies before any other node joins, the waiting nodes must register again to form
 * another generation.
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
     * Returns true if a new generation has formed and this node has not joined it in time. Returns
     * true at most once per generation.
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
