package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Await;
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
 * Notices a disk that neither works nor fails, as a dying one does, or one behind a controller that
 * hangs. Nobody says so: QEMU waits, and the guest with it. So we write to it, too.
 */
public final class DiskStallDetector {
    private static final Logger log = LoggerFactory.getLogger(DiskStallDetector.class);

    /** No VM can have this name. */
    static final String PROBE_FILE = ".watch";

    private static final int BLOCK_BYTES = 4096;

    /**
     * How long one is waited for that is only busy, where nothing is won by haste. Looks, not time:
     * when this whole server stood still, the disk had no chance to answer.
     */
    public static final Threshold DEFAULT_THRESHOLD = new Threshold(Duration.ofSeconds(1), 5);

    /** Tried so often, and so many times in vain. */
    public record Threshold(Duration pollInterval, int missedPolls) {
        /** Less than this in all. */
        public static Threshold within(Duration timeout) {
            return new Threshold(timeout.dividedBy(5), 4);
        }
    }

    private final Path directory;
    private final Threshold threshold;
    private final BooleanSupplier isDiskInUse;
    private final Consumer<Boolean> stallListener;
    private final AtomicBoolean watching = new AtomicBoolean();

    /**
     * @param isDiskInUse whether there is still something on this disk that matters
     * @param stallListener told at each look whether it does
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

    /** Watches from now on, for as long as it is needed. */
    public void start() {
        if (isDiskInUse.getAsBoolean() && watching.compareAndSet(false, true)) {
            Thread.ofVirtual().name("disk-watch").start(this::watch);
        }
    }

    private void watch() {
        try {
            pollWhileInUse();
        } finally {
            watching.set(false);
        }
        // Whoever began meanwhile found this one.
        start();
    }

    private void pollWhileInUse() {
        var probe = CompletableFuture.<Void>completedFuture(null);
        int missedPolls = 0;
        while (Await.sleepMillis(threshold.pollInterval().toMillis()) && isDiskInUse.getAsBoolean()) {
            if (probe.isDone()) {
                if (missedPolls >= threshold.missedPolls()) {
                    log.info("Storage at {} has recovered", directory);
                }
                missedPolls = 0;
                // A thread of the system's own: it may wait for that disk for ever.
                probe = CompletableFuture.runAsync(this::writeProbeIgnoringErrors, DiskStallDetector::runOnPlatformThread);
            } else if (++missedPolls == threshold.missedPolls()) {
                log.warn(
                        "Storage at {} has not responded for {} ms",
                        directory,
                        threshold.pollInterval().multipliedBy(threshold.missedPolls()).toMillis());
            }
            stallListener.accept(missedPolls >= threshold.missedPolls());
        }
    }

    private static void runOnPlatformThread(Runnable task) {
        Thread.ofPlatform().daemon().name("disk-write").start(task);
    }

    private void writeProbeIgnoringErrors() {
        try {
            writeProbe(directory);
        } catch (IOException e) {
            // It answers. QEMU hears such things by itself.
            log.debug("Storage at {} failed a test write", directory, e);
        }
    }

    /** Whether something new can be written there now, as it turns out within that time. */
    static boolean canWrite(Path directory, Duration timeout) {
        var check =
                CompletableFuture.supplyAsync(() -> DiskSensor.writeProblem(directory), DiskStallDetector::runOnPlatformThread);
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
     * Writes there past the cache, and in place: what the file system has to write besides is no
     * news. Waits for as long as the disk does.
     */
    public static void writeProbe(Path directory) throws IOException {
        var file = directory.resolve(PROBE_FILE);
        Files.createDirectories(directory);
        if (!Files.exists(file)) {
            Files.write(file, new byte[BLOCK_BYTES], StandardOpenOption.CREATE, StandardOpenOption.SYNC);
        }
        overwrite(file);
    }

    private static void overwrite(Path file) throws IOException {
        var block = ByteBuffer.allocateDirect(2 * BLOCK_BYTES).alignedSlice(BLOCK_BYTES).limit(BLOCK_BYTES);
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
            // Some file systems in memory cannot do that.
        }
        return FileChannel.open(file, StandardOpenOption.WRITE, StandardOpenOption.DSYNC);
    }
}
