package dev.belay.cluster.liveness;

import dev.belay.os.PeriodicTask;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/**
 * Counts changes to the values that other nodes fetch from this one. Beacons carry the count, so
 * that nobody has to poll.
 */
public final class ReplyRevision {
    private static final Duration INTERVAL = Duration.ofSeconds(2);

    private final Map<String, Supplier<?>> sources = new ConcurrentHashMap<>();
    private final Map<String, Object> lastValues = new ConcurrentHashMap<>();

    /** Starts at random, so that a restart counts as a change. */
    private final AtomicLong revision = new AtomicLong(ThreadLocalRandom.current().nextLong());

    /**
     * Watches a value. Serve it from the returned supplier, or a peer could cache a brief value
     * that is never counted.
     */
    public <T> Supplier<T> track(String name, Supplier<T> source) {
        Supplier<T> tracked =
                () -> {
                    var value = source.get();
                    if (!value.equals(lastValues.put(name, value))) {
                        revision.incrementAndGet();
                    }
                    return value;
                };
        sources.put(name, tracked);
        return tracked;
    }

    public long current() {
        return revision.get();
    }

    public PeriodicTask createTask() {
        return new PeriodicTask(
                "reply-revision",
                "check this node's reports for changes",
                INTERVAL,
                () -> INTERVAL,
                this::refresh);
    }

    void refresh() {
        try {
            for (var source : sources.values()) {
                var _ = source.get();
            }
        } catch (RuntimeException e) {
            // The remaining values may have changed too.
            revision.incrementAndGet();
            throw e;
        }
    }
}
