package dev.belay.qemu.replication;

import dev.belay.decision.cluster.TransferProgress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Estimates how much longer a data transfer will take, based on its recent throughput. This class
 * is thread-safe.
 */
public final class CopyTimeEstimator {
    /** Long enough for a stable rate, and short enough to reflect a slowdown. */
    private static final Duration RATE_WINDOW = Duration.ofSeconds(20);

    private static final Duration MIN_RATE_WINDOW = Duration.ofSeconds(2);
    private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(250);

    private record Sample(Duration time, long copiedBytes) {}

    private final Deque<Sample> samples = new ArrayDeque<>();
    private volatile Optional<Duration> remainingTime = Optional.empty();
    private volatile TransferProgress progress = TransferProgress.of(0, 0);

    private volatile int throttlePercent;
    private final Consumer<TransferProgress> listener;

    public CopyTimeEstimator() {
        this(_ -> {});
    }

    public CopyTimeEstimator(Consumer<TransferProgress> listener) {
        this.listener = listener;
    }

    /**
     * Records progress and updates the estimate. A transfer may have several stages.
     *
     * @param copiedBytes the bytes copied in the current stage
     * @param remainingBytes the bytes left in all stages
     * @param now the time on a monotonic clock
     */
    public synchronized void recordProgress(long copiedBytes, long remainingBytes, Duration now) {
        report(
                new TransferProgress(
                        copiedBytes,
                        copiedBytes + remainingBytes,
                        Optional.empty(),
                        throttlePercent,
                        false));
        if (!samples.isEmpty() && copiedBytes < samples.getLast().copiedBytes()) {
            // A new stage has started. Keep the previous estimate until there are enough samples.
            samples.clear();
        }
        if (samples.isEmpty()
                || now.minus(samples.getLast().time()).compareTo(SAMPLE_INTERVAL) >= 0) {
            samples.add(new Sample(now, copiedBytes));
        }
        while (now.minus(samples.getFirst().time()).compareTo(RATE_WINDOW) > 0) {
            samples.removeFirst();
        }
        var oldestSample = samples.getFirst();
        var elapsed = now.minus(oldestSample.time());
        if (elapsed.compareTo(MIN_RATE_WINDOW) >= 0) {
            var bytesInWindow = copiedBytes - oldestSample.copiedBytes();
            remainingTime =
                    bytesInWindow <= 0
                            ? Optional.empty()
                            : Optional.of(
                                    Duration.ofMillis(
                                            (long)
                                                    ((double) remainingBytes
                                                            / bytesInWindow
                                                            * elapsed.toMillis())));
        }
    }

    void recordFallingBehind(long copiedBytes) {
        remainingTime = Optional.empty();
        report(new TransferProgress(copiedBytes, 0, Optional.empty(), throttlePercent, true));
    }

    void setThrottlePercent(int percent) {
        throttlePercent = percent;
    }

    void reportQueuedBehind(String jobsAhead) {
        report(TransferProgress.queued(jobsAhead));
    }

    private void report(TransferProgress newProgress) {
        progress = newProgress;
        listener.accept(newProgress);
    }

    public TransferProgress progress() {
        return progress;
    }

    /** Returns the estimate, or empty if there are too few samples or the copy has stalled. */
    public Optional<Duration> remainingTime() {
        return remainingTime;
    }
}
