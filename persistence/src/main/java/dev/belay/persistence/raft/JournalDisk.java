package dev.belay.persistence.raft;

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
 * Whether the disk with the journal's folder is quick enough. Each vote and each write waits for an
 * fsync, several one after the other until a new leader answers. With 50 ms each the loss of a
 * leader stalls everybody for 1.5 s instead of 0.6 s; with 100 ms elections may go on and on, and
 * leases end.
 */
public final class JournalDisk {
    public static final Duration QUICK_ENOUGH = Duration.ofMillis(20);

    private static final int TRIES = 5;
    private static final int WRITTEN = 512;
    private static final Logger LOG = LoggerFactory.getLogger(JournalDisk.class);

    private JournalDisk() {}

    /** Warns of a slow disk. This takes as long as some writes do. */
    static void check(Path folder) {
        try {
            slow(folder, fsync(folder)).ifPresent(LOG::warn);
        } catch (IOException e) {
            // Whoever uses the folder hears of it, and says so.
            LOG.debug("Cannot measure fsync latency in {}", folder, e);
        }
    }

    /** What an operator is to know of a disk that needs so long; empty: it is quick enough. */
    static Optional<String> slow(Path folder, Duration fsync) {
        return fsync.compareTo(QUICK_ENOUGH) <= 0
                ? Optional.empty()
                : Optional.of(
                        "The disk that holds the cluster log (%s) is slow: fsync takes %d ms. Above %d ms, replacing a failed leader takes longer (1.7 s at 50 ms), and at 100 ms leases may expire before a new leader is elected. Move belay.node.data-dir to an SSD, or to a disk that VMs do not write to"
                                .formatted(folder, fsync.toMillis(), QUICK_ENOUGH.toMillis()));
    }

    private static Duration fsync(Path folder) throws IOException {
        Files.createDirectories(folder);
        var file = Files.createTempFile(folder, "fsync", null);
        try {
            return write(file);
        } finally {
            Files.delete(file);
        }
    }

    /** How long a small write to this file takes until it is durable: the median of a few. */
    public static Duration write(Path file) throws IOException {
        try (var channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            var times = new long[TRIES];
            for (int i = 0; i < TRIES; i++) {
                channel.write(ByteBuffer.allocate(WRITTEN), 0);
                long before = System.nanoTime();
                channel.force(true);
                times[i] = System.nanoTime() - before;
            }
            Arrays.sort(times);
            return Duration.ofNanos(times[TRIES / 2]);
        }
    }
}
