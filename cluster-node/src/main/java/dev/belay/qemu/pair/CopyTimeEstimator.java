package dev.belay.qemu.pair;

import dev.belay.decision.cluster.TransferProgress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.function.Consumer;

/** How long a copy will still take, by what it did in the last seconds. Any thread. */
public final class CopyTimeEstimator {
    /** Long enough for a pace, short enough to notice that what comes now is slower. */
    private static final Duration WINDOW = Duration.ofSeconds(20);

    private static final Duration MIN_WINDOW = Duration.ofSeconds(2);
    private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(250);

    private record Sample(Duration time, long copiedBytes) {}

    private final Deque<Sample> samples = new ArrayDeque<>();
    private volatile Optional<Duration> remainingTime = Optional.empty();
    private volatile TransferProgress progress = TransferProgress.of(0, 0);

    private final Consumer<TransferProgress> listener;

    public CopyTimeEstimator() {
        this(_ -> {});
    }

    CopyTimeEstimator(Consumer<TransferProgress> listener) {
        this.listener = listener;
    }

    /**
     * @param copiedBytes bytes, of this part of it
     * @param remainingBytes bytes, of all of it
     * @param now on a clock that never jumps
     */
    synchronized void recordProgress(long copiedBytes, long remainingBytes, Duration now) {
        report(TransferProgress.of(copiedBytes, copiedBytes + remainingBytes));
        if (!samples.isEmpty() && copiedBytes < samples.getLast().copiedBytes()) {
            // The next part: as fast as the one before until that is known.
            samples.clear();
        }
        if (samples.isEmpty() || now.minus(samples.getLast().time()).compareTo(SAMPLE_INTERVAL) >= 0) {
            samples.add(new Sample(now, copiedBytes));
        }
        while (now.minus(samples.getFirst().time()).compareTo(WINDOW) > 0) {
            samples.removeFirst();
        }
        var oldestSample = samples.getFirst();
        var elapsed = now.minus(oldestSample.time());
        if (elapsed.compareTo(MIN_WINDOW) >= 0) {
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

    /** Empty: not known yet, or it stands still. */
    public Optional<Duration> remainingTime() {
        return remainingTime;
    }
}
