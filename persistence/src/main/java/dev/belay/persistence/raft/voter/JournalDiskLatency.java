package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks that the journal's disk is fast enough for Raft. Every vote and every write waits for an
 * fsync, and a leader change needs several fsyncs in sequence. At 50 ms per fsync, losing the
 * leader stalls the cluster almost three times as long as usual. At 100 ms, elections may repeat
 * indefinitely, and leases expire.
 */
public final class JournalDiskLatency {
    public static final Duration MAX_FSYNC_LATENCY = Duration.ofMillis(20);

    private static final int SAMPLE_COUNT = 5;
    private static final int WRITE_BYTES = 512;
    private static final Logger LOG = LoggerFactory.getLogger(JournalDiskLatency.class);

    private JournalDiskLatency() {}

    /** Logs a warning if the disk is slow. This method blocks while it measures. */
    static void warnIfSlow(Path directory) {
        try {
            slowDiskWarning(directory, measureFsyncInDirectory(directory)).ifPresent(LOG::warn);
        } catch (IOException e) {
            // If the directory is unusable, opening the journal will report that.
            LOG.debug("Cannot measure fsync latency in {}", directory, e);
        }
    }

    static Optional<String> slowDiskWarning(Path directory, Duration fsyncLatency) {
        return fsyncLatency.compareTo(MAX_FSYNC_LATENCY) <= 0
                ? Optional.empty()
                : Optional.of(
                        "The disk that holds the cluster log (%s) is slow: fsync takes %d ms. Above %d ms, replacing a failed leader takes longer (1.7 s at 50 ms), and at 100 ms leases may expire before a new leader is elected. Move belay.node.data-dir to an SSD, or to a disk that VMs do not write to"
                                .formatted(
                                        directory,
                                        fsyncLatency.toMillis(),
                                        MAX_FSYNC_LATENCY.toMillis()));
    }

    private static Duration measureFsyncInDirectory(Path directory) throws IOException {
        Files.createDirectories(directory);
        var file = Files.createTempFile(directory, "fsync", null);
        try {
            return measureFsync(file);
        } finally {
            Files.delete(file);
        }
    }

    /** Returns the median time to fsync a small write to the file. */
    public static Duration measureFsync(Path file) throws IOException {
        try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            var durationsNanos = new long[SAMPLE_COUNT];
            for (int i = 0; i < SAMPLE_COUNT; i++) {
                channel.write(ByteBuffer.allocate(WRITE_BYTES), 0);
                long startNanos = System.nanoTime();
                channel.force(true);
                durationsNanos[i] = System.nanoTime() - startNanos;
            }
            Arrays.sort(durationsNanos);
            return Duration.ofNanos(durationsNanos[SAMPLE_COUNT / 2]);
        }
    }
}
