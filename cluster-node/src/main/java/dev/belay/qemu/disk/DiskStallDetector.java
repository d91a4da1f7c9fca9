package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Await;
import dev.belay.os.Threads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects a disk that hangs without reporting errors, for example because the disk or its
 * controller is failing. QEMU would wait for such a disk indefinitely, so this class makes its own
 * test writes to a probe file.
 */
public final class DiskStallDetector {
    private static final Logger log = LoggerFactory.getLogger(DiskStallDetector.class);

    /** No VM can have this name, so the probe file cannot collide with a VM's directory. */
    static final String PROBE_FILE = ".watch";

    private static final int BLOCK_BYTES = 4096;

    /** A generous threshold that tolerates a busy disk. */
    public static final Threshold DEFAULT_THRESHOLD = new Threshold(Duration.ofSeconds(1), 5);

    /**
     * The number of polls for which a test write may stay pending before the disk is considered
     * stalled. Polls are counted instead of elapsed time, so that a pause of the whole server does
     * not look like a disk stall.
     */
    public record Threshold(Duration pollInterval, int missedPollLimit) {
        /** Returns a threshold that is reached in less than the given time. */
        public static Threshold within(Duration timeout) {
            return new Threshold(timeout.dividedBy(5), 4);
        }

        public Duration duration() {
            return pollInterval.multipliedBy(missedPollLimit);
        }
    }

    private final Path directory;
    private final Threshold threshold;
    private final BooleanSupplier isDiskInUse;
    private final Consumer<Boolean> stallListener;
    private final AtomicBoolean isPolling = new AtomicBoolean();
    private volatile CompletableFuture<Void> overdueWrite = CompletableFuture.completedFuture(null);
    private volatile boolean isFailing;

    /**
     * Creates a detector.
     *
     * @param isDiskInUse whether any VM still depends on this disk
     * @param stallListener called after every poll, with true if the disk is stalled
     */
    public DiskStallDetector(
            Path directory,
            Threshold threshold,
            BooleanSupplier isDiskInUse,
            Consumer<Boolean> stallListener) {
        this.directory = directory;
        this.threshold = threshold;
        this.isDiskInUse = isDiskInUse;
        this.stallListener = stallListener;
    }

    /** Starts polling in the background. Polling stops when the disk is no longer in use. */
    public void start() {
        if (isDiskInUse.getAsBoolean() && isPolling.compareAndSet(false, true)) {
            Thread.ofVirtual().name("disk-watch").start(this::watch);
        }
    }

    /** Returns whether an overdue test write is still pending, even if polling has stopped. */
    public boolean isStalled() {
        return !overdueWrite.isDone();
    }

    /** Returns whether the last test write failed, other than for lack of space. */
    public boolean isFailing() {
        return isFailing;
    }

    private void watch() {
        try {
            pollWhileInUse();
        } finally {
            isPolling.set(false);
        }
        // Make up for any start() call that was ignored just before isPolling was cleared.
        start();
    }

    private void pollWhileInUse() {
        var testWrite = CompletableFuture.<Void>completedFuture(null);
        int missedPolls = 0;
        while (Await.sleepMillis(threshold.pollInterval().toMillis())
                && isDiskInUse.getAsBoolean()) {
            if (testWrite.isDone()) {
                if (missedPolls >= threshold.missedPollLimit()) {
                    log.info("Storage at {} has recovered", directory);
                }
                missedPolls = 0;
                // Use a platform thread, because the write may block forever.
                testWrite =
                        CompletableFuture.runAsync(
                                this::probe, DiskStallDetector::runOnPlatformThread);
            } else if (++missedPolls == threshold.missedPollLimit()) {
                overdueWrite = testWrite;
                log.warn(
                        "Storage at {} has not responded for {} ms",
                        directory,
                        threshold.duration().toMillis());
            }
            stallListener.accept(missedPolls >= threshold.missedPollLimit());
        }
    }

    private static void runOnPlatformThread(Runnable task) {
        Threads.daemon("disk-write").start(task);
    }

    private void probe() {
        try {
            writeProbe(directory);
            isFailing = false;
        } catch (IOException e) {
            isFailing = !DiskSensor.isOutOfSpace(e);
            // An error is not a stall, and QEMU detects errors by itself.
            log.debug("Storage at {} failed a test write", directory, e);
        }
    }

    /**
     * Returns whether the directory has free space and completes a test write within the timeout.
     */
    static boolean canWrite(Path directory, Duration timeout) {
        var check =
                CompletableFuture.supplyAsync(
                        () -> DiskSensor.findWriteProblem(directory),
                        DiskStallDetector::runOnPlatformThread);
        var problem =
                check.completeOnTimeout(
                                Optional.of("not responding"),
                                timeout.toMillis(),
                                TimeUnit.MILLISECONDS)
                        .join();
        problem.ifPresent(text -> log.warn("Storage at {} is unavailable: {}", directory, text));
        return problem.isEmpty();
    }

    /**
     * Overwrites the probe file in place and, where possible, bypasses the page cache, so that the
     * test does not wait for other pending file system writes. Blocks for as long as the disk
     * hangs.
     */
    public static void writeProbe(Path directory) throws IOException {
        var file = directory.resolve(PROBE_FILE);
        Files.createDirectories(directory);
        if (!Files.exists(file)) {
            Files.write(
                    file,
                    new byte[BLOCK_BYTES],
                    StandardOpenOption.CREATE,
                    StandardOpenOption.SYNC);
        }
        overwrite(file);
    }

    static void overwrite(Path file) throws IOException {
        var block =
                ByteBuffer.allocateDirect(2 * BLOCK_BYTES)
                        .alignedSlice(BLOCK_BYTES)
                        .limit(BLOCK_BYTES);
        try (var channel = open(file)) {
            channel.write(block, 0);
        }
    }

    private static FileChannel open(Path file) throws IOException {
        try {
            if (DiskFiles.supportsDirectIoBlockSize(file, BLOCK_BYTES)) {
                return FileChannel.open(file, StandardOpenOption.WRITE, ExtendedOpenOption.DIRECT);
            }
        } catch (IOException | UnsupportedOperationException e) {
            // Some in-memory file systems do not support direct I/O.
        }
        return FileChannel.open(file, StandardOpenOption.WRITE, StandardOpenOption.DSYNC);
    }
}
