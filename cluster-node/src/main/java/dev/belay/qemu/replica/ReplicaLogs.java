package dev.belay.qemu.replica;

import dev.belay.os.Waiting;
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
 * Keeps short what guests write to their serial consoles, and what the programs that run them
 * print. It lies in the run folder, in memory mostly, which all of the server shares, and may go on
 * for years.
 */
public final class ReplicaLogs implements AutoCloseable {
    private static final Logger log = LoggerFactory.getLogger(ReplicaLogs.class);
    private static final Duration EVERY = Duration.ofSeconds(5);

    /** In bytes, of each of a log's two files: the one that is written, and what was before it. */
    static final long MOST = 1024 * 1024;

    private final Path runDir;
    private final Thread thread;

    public ReplicaLogs(Path runDir) {
        this.runDir = runDir;
        this.thread = Thread.ofVirtual().name("replica-logs").start(this::run);
    }

    private void run() {
        while (Waiting.millis(EVERY.toMillis())) {
            try {
                for (var files : ReplicaFiles.all(runDir)) {
                    shorten(files.serial());
                    for (var role : ReplicaFiles.Role.values()) {
                        shorten(files.log(role));
                    }
                }
            } catch (IOException | RuntimeException e) {
                log.debug("Could not truncate the VM logs", e);
            }
        }
    }

    /**
     * Whoever writes appends, and goes on at the beginning. What is written just then may be lost.
     */
    static void shorten(Path written) throws IOException {
        if (!Files.exists(written) || Files.size(written) <= MOST) {
            return;
        }
        var fresh = written.resolveSibling(written.getFileName() + ".new");
        try (var from =
                        FileChannel.open(
                                written, StandardOpenOption.READ, StandardOpenOption.WRITE);
                var to =
                        FileChannel.open(
                                fresh, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            from.transferTo(from.size() - MOST, MOST, to);
            from.truncate(0);
        }
        Files.move(fresh, before(written), StandardCopyOption.ATOMIC_MOVE);
    }

    static Path before(Path written) {
        return written.resolveSibling(written.getFileName() + ".1");
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
