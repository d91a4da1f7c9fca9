package dev.belay.feature.status;

import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Times a durable in-place write, like those of the cluster log. This class is not thread-safe. */
final class FsyncProbe {
    private static final Duration TIMEOUT = Duration.ofSeconds(2);
    private static final int BLOCK_BYTES = 4096;

    private final Path file;
    private CompletableFuture<Optional<Duration>> write =
            CompletableFuture.completedFuture(Optional.empty());

    FsyncProbe(Path directory) {
        this.file = directory.resolve("fsync-probe");
    }

    /** Returns the latency, the timeout if the disk hangs, or empty if the write fails. */
    Optional<Duration> measure() {
        if (write.isDone()) {
            // Use a platform thread, because the write may block forever.
            write =
                    CompletableFuture.supplyAsync(
                            this::timeWrite, Threads.daemon("fsync-probe")::start);
        }
        return write.copy()
                .completeOnTimeout(Optional.of(TIMEOUT), TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .join();
    }

    private Optional<Duration> timeWrite() {
        try (var channel =
                FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.allocate(BLOCK_BYTES), 0);
            var startedAt = TimeMark.now();
            channel.force(false);
            return Optional.of(startedAt.elapsed());
        } catch (IOException _) {
            // The cluster log reports a full or failed disk by itself.
            return Optional.empty();
        }
    }
}
