package dev.belay.qemu.runtime;

import dev.belay.os.Await;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rotates the serial console logs of guests and the logs of their host processes. A VM may run for
 * years, so its logs would otherwise fill the runtime file system, which is usually RAM-backed and
 * shared by the whole server.
 */
public final class ReplicaLogRotator implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(ReplicaLogRotator.class);
    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(5);

    /**
     * The size above which a log is rotated, and the number of bytes that the rotated file keeps.
     */
    static final long MAX_FILE_BYTES = 1024 * 1024;

    private final Path runDir;
    private final Thread thread;

    public ReplicaLogRotator(Path runDir) {
        this.runDir = runDir;
        this.thread = Thread.ofVirtual().name("replica-logs").start(this::run);
    }

    private void run() {
        while (Await.sleepMillis(CHECK_INTERVAL.toMillis())) {
            try {
                for (var files : ReplicaFiles.listAll(runDir)) {
                    rotateIfTooLarge(files.serialLog());
                    for (var role : ReplicaFiles.Role.values()) {
                        rotateIfTooLarge(files.logFile(role));
                    }
                }
            } catch (IOException | RuntimeException e) {
                log.debug("Could not rotate the VM logs", e);
            }
        }
    }

    /**
     * If a log is too large, copies its tail to the rotated file and empties the log. The logging
     * process uses append mode, so its next write goes to the start of the emptied file. Output
     * written during the rotation may be lost.
     */
    static void rotateIfTooLarge(Path logFile) throws IOException {
        if (!Files.exists(logFile) || Files.size(logFile) <= MAX_FILE_BYTES) {
            return;
        }
        var tempFile = logFile.resolveSibling(logFile.getFileName() + ".new");
        try (var from =
                        FileChannel.open(
                                logFile, StandardOpenOption.READ, StandardOpenOption.WRITE);
                var to =
                        FileChannel.open(
                                tempFile, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            from.transferTo(from.size() - MAX_FILE_BYTES, MAX_FILE_BYTES, to);
            from.truncate(0);
        }
        Files.move(tempFile, rotatedFile(logFile), StandardCopyOption.ATOMIC_MOVE);
    }

    static Path rotatedFile(Path logFile) {
        return logFile.resolveSibling(logFile.getFileName() + ".1");
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
