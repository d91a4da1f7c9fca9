package dev.belay.cluster;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.IntStream;

/** Counts how often something took how long. Any thread may add to it. */
public final class DurationHistogram {
    /** From a write to a good disk up to a lease, within which all that is counted has to be. */
    private static final List<Duration> BUCKET_BOUNDS =
            IntStream.of(1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000, 3000)
                    .mapToObj(Duration::ofMillis)
                    .toList();

    /** For each bound those up to it, and above the one before; the last one has the rest. */
    private final AtomicLongArray counts = new AtomicLongArray(BUCKET_BOUNDS.size() + 1);

    private final LongAdder totalNanos = new LongAdder();

    /**
     * What was counted so far.
     *
     * @param bounds of all counts but the last, which has the rest
     * @param sum of all durations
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
