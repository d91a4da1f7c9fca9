package dev.belay.persistence.raft.voter;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.util.TimeDuration;

/**
 * Extends the maximum election timeout while the voters lack CPU time. They would otherwise depose
 * one leader after another, and the retries would keep them starved.
 */
final class ElectionTimeout {
    /** Still leaves time for an election within a lease (safety rule 12). */
    private static final long STARVED_MILLIS = 1600;

    private ElectionTimeout() {}

    static void apply(DivisionProperties properties, Duration configured, boolean isStarved) {
        long millis = Math.max(configured.toMillis(), isStarved ? STARVED_MILLIS : 0);
        if (properties.maxRpcTimeoutMs() == millis) {
            return;
        }
        try {
            // Ratis rereads this field for each timeout, but has no setter.
            var field = properties.getClass().getDeclaredField("rpcTimeoutMax");
            field.setAccessible(true);
            field.set(properties, TimeDuration.valueOf(millis, TimeUnit.MILLISECONDS));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Unsupported version of Ratis", e);
        }
    }
}
