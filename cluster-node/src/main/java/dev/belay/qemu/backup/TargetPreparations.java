package dev.belay.qemu.backup;

import dev.belay.os.TimeMark;
import dev.belay.replica.HypervisorException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Tracks the backups that are waiting for their target's first response. A target that hangs keeps
 * their threads, so no more are sent there. This class is thread-safe.
 */
public final class TargetPreparations {
    private final Duration timeout;
    private final Set<Preparation> waiting = ConcurrentHashMap.newKeySet();

    public TargetPreparations(Duration timeout) {
        this.timeout = timeout;
    }

    /** Throws if the target has kept an earlier backup waiting for too long. */
    public Preparation begin(String backupDirectory) {
        var preparation = new Preparation(Path.of(backupDirectory).resolveSibling(""));
        if (waiting.stream()
                .anyMatch(other -> other.target.equals(preparation.target) && other.isOverdue())) {
            throw preparation.notResponding();
        }
        waiting.add(preparation);
        return preparation;
    }

    public final class Preparation implements AutoCloseable {
        private final Path target;
        private final TimeMark startedAt = TimeMark.now();

        private Preparation(Path target) {
            this.target = target;
        }

        private boolean isOverdue() {
            return startedAt.isOlderThan(timeout);
        }

        private HypervisorException notResponding() {
            return new HypervisorException(
                    "%s is not responding. Check the backup storage".formatted(target), true);
        }

        /** Throws if nobody is waiting for the backup anymore. */
        public void finish() {
            close();
            if (isOverdue()) {
                throw notResponding();
            }
        }

        @Override
        public void close() {
            waiting.remove(this);
        }
    }
}
