package dev.belay.cluster.lease;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;

/** A thread-safe histogram of durations. */
public final class DurationHistogram {
    /**
     * The lowest bound is the latency of a fast disk write. The highest is the duration of a
     * server's lease, which no measured operation should exceed.
     */
    private static final List<Duration> BUCKET_BOUNDS =
            IntStream.of(1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 3000)
                    .mapToObj(Duration::ofMillis)
                    .toList();

    /** A non-cumulative count for each upper bound, followed by the overflow count. */
    private final AtomicLongArray counts = new AtomicLongArray(BUCKET_BOUNDS.size() + 1);

    private final LongAdder totalNanos = new LongAdder();

    /**
     * The state of the histogram at one point in time.
     *
     * @param bounds the upper bound of each bucket except the last, which is unbounded
     */
    public record Snapshot(List<Duration> bounds, List<Long> counts, Duration sum) {
        public static final Snapshot EMPTY = new DurationHistogram().snapshot();

        public Snapshot {
            bounds = List.copyOf(bounds);
            counts = List.copyOf(counts);
        }
    }

    public void add(Duration duration) {
        int bucket = 0;
        while (bucket < BUCKET_BOUNDS.size() && duration.compareTo(BUCKET_BOUNDS.get(bucket)) > 0) {
            bucket++;
        }
        counts.incrementAndGet(bucket);
        totalNanos.add(duration.toNanos());
    }

    public Snapshot snapshot() {
        return new Snapshot(
                BUCKET_BOUNDS,
                IntStream.range(0, counts.length()).mapToObj(counts::get).toList(),
                Duration.ofNanos(totalNanos.sum()));
    }
}
