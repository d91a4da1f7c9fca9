package dev.belay.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Measures the host's scheduling latency and disk latency. A background thread alternately sleeps
 * and performs a small write with fsync.
 */
final class HostLatencyMonitor implements AutoCloseable {
    /**
     * Belay's timing guarantees assume that the host exceeds neither this limit nor {@link
     * #MAX_WAIT}.
     */
    private static final Duration MAX_MEDIAN_FSYNC = Duration.ofMillis(20);

    private static final Duration MAX_WAIT = Duration.ofMillis(500);

    private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(20);
    private static final int WRITE_BYTES = 512;

    private record Sample(long endNanos, long oversleepNanos, long fsyncNanos) {}

    /**
     * The host's latency over a period.
     *
     * @param longestWait the longest wait for a CPU or the disk
     */
    record Latency(Duration medianFsync, Duration longestWait) {
        boolean isWithinLimits() {
            return medianFsync.compareTo(MAX_MEDIAN_FSYNC) <= 0
                    && longestWait.compareTo(MAX_WAIT) <= 0;
        }
    }

    private final List<Sample> samples = new CopyOnWriteArrayList<>();
    private final FileChannel file;
    private final Thread sampler;
    private volatile boolean isClosed;
    private volatile Optional<IOException> failure = Optional.empty();

    /** Starts sampling the disk that holds the directory. */
    HostLatencyMonitor(Path directory) throws IOException {
        file =
                FileChannel.open(
                        directory.resolve("machine-waits"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        sampler = Thread.ofPlatform().name("machine-waits").daemon().start(this::sampleUntilClosed);
    }

    private void sampleUntilClosed() {
        var bytes = ByteBuffer.allocateDirect(WRITE_BYTES);
        while (!isClosed) {
            try {
                long sleepStart = System.nanoTime();
                Thread.sleep(SAMPLE_INTERVAL);
                long sleepEnd = System.nanoTime();
                file.write(bytes.rewind(), 0);
                file.force(true);
                long fsyncEnd = System.nanoTime();
                samples.add(
                        new Sample(
                                fsyncEnd,
                                sleepEnd - sleepStart - SAMPLE_INTERVAL.toNanos(),
                                fsyncEnd - sleepEnd));
            } catch (InterruptedException e) {
                return;
            } catch (IOException e) {
                failure = Optional.of(e);
                return;
            }
        }
    }

    /**
     * Returns the host's latency during the period between two {@link System#nanoTime} values. A
     * sample that is still in progress is ignored.
     */
    Latency latencyBetween(long startNanos, long endNanos) {
        failure.ifPresent(cause -> {
            throw new UncheckedIOException(cause);
        });
        var samplesInPeriod =
                samples.stream()
                        .filter(sample ->
                                sample.endNanos() > startNanos
                                        && sample.endNanos() - sample.fsyncNanos() < endNanos)
                        .toList();
        if (samplesInPeriod.isEmpty()) {
            // No sample completed, so the host was stalled throughout.
            var wholePeriod = Duration.ofNanos(endNanos - startNanos);
            return new Latency(wholePeriod, wholePeriod);
        }
        var sortedFsyncNanos = samplesInPeriod.stream().map(Sample::fsyncNanos).sorted().toList();
        long longestWaitNanos =
                samplesInPeriod.stream()
                        .mapToLong(sample -> Math.max(sample.oversleepNanos(), sample.fsyncNanos()))
                        .max()
                        .orElseThrow();
        return new Latency(
                Duration.ofNanos(sortedFsyncNanos.get(sortedFsyncNanos.size() / 2)),
                Duration.ofNanos(longestWaitNanos));
    }

    @Override
    public void close() throws IOException {
        isClosed = true;
        try {
            sampler.join();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        file.close();
    }
}
