package dev.belay.persistence.raft.voter;

import dev.belay.os.Directories;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Deletes what failed snapshot transfers leave behind, which Ratis 3.3.0 never does. */
final class ReceivedSnapshots {
    private static final Logger LOG = LoggerFactory.getLogger(ReceivedSnapshots.class);

    /** The leader gives up on a chunk after 4 s. */
    private static final Duration ABANDONED_AFTER = Duration.ofSeconds(10);

    private final Path directory;
    private final ReentrantLock lock = new ReentrantLock();
    private Optional<TimeMark> lastChunkAt = Optional.empty();

    interface Receiver {
        @Nullable Object receive() throws Throwable;
    }

    ReceivedSnapshots(Path directory) {
        this.directory = directory;
    }

    /** Stores one chunk. The first chunk of a transfer ends all earlier transfers. */
    @Nullable Object receive(boolean isFirstChunk, Receiver receiver) throws Throwable {
        lock.lock();
        try {
            if (isFirstChunk) {
                Directories.delete(directory);
            }
            return receiver.receive();
        } finally {
            lastChunkAt = Optional.of(TimeMark.now());
            lock.unlock();
        }
    }

    /** Call this periodically. */
    void deleteAbandoned() {
        if (!lock.tryLock()) {
            return;
        }
        try {
            if (lastChunkAt.filter(mark -> mark.isOlderThan(ABANDONED_AFTER)).isPresent()) {
                lastChunkAt = Optional.empty();
                Directories.delete(directory);
            }
        } catch (IOException e) {
            LOG.warn("Cannot delete {}: {}", directory, e.toString());
        } finally {
            lock.unlock();
        }
    }
}
