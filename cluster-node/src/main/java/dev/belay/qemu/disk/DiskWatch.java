package dev.belay.qemu.disk;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.os.Waiting;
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
public final class DiskWatch {
    private static final Logger log = LoggerFactory.getLogger(DiskWatch.class);

    /** No VM can have this name. */
    static final String FILE = ".watch";

    private static final int BLOCK = 4096;

    /**
     * How long one is waited for that is only busy, where nothing is won by haste. Looks, not time:
     * when this whole server stood still, the disk had no chance to answer.
     */
    public static final Patience USUAL = new Patience(Duration.ofSeconds(1), 5);

    /** Tried so often, and so many times in vain. */
    public record Patience(Duration look, int looks) {
        /** Less than this in all. */
        public static Patience within(Duration limit) {
            return new Patience(limit.dividedBy(5), 4);
        }
    }

    private final Path folder;
    private final Patience patience;
    private final BooleanSupplier isNeeded;
    private final Consumer<Boolean> standsStill;
    private final AtomicBoolean watching = new AtomicBoolean();

    /**
     * @param isNeeded whether there is still something on this disk that matters
     * @param standsStill told at each look whether it does
     */
    public DiskWatch(
            Path folder,
            Patience patience,
            BooleanSupplier isNeeded,
            Consumer<Boolean> standsStill) {
        this.folder = folder;
        this.patience = patience;
        this.isNeeded = isNeeded;
        this.standsStill = standsStill;
    }

    /** Watches from now on, for as long as it is needed. */
    public void begin() {
        if (isNeeded.getAsBoolean() && watching.compareAndSet(false, true)) {
            Thread.ofVirtual().name("disk-watch").start(this::watch);
        }
    }

    private void watch() {
        try {
            look();
        } finally {
            watching.set(false);
        }
        // Whoever began meanwhile found this one.
        begin();
    }

    private void look() {
        var written = CompletableFuture.<Void>completedFuture(null);
        int unanswered = 0;
        while (Waiting.millis(patience.look().toMillis()) && isNeeded.getAsBoolean()) {
            if (written.isDone()) {
                if (unanswered >= patience.looks()) {
                    log.info("Storage at {} has recovered", folder);
                }
                unanswered = 0;
                // A thread of the system's own: it may wait for that disk for ever.
                written = CompletableFuture.runAsync(this::write, DiskWatch::start);
            } else if (++unanswered == patience.looks()) {
                log.warn(
                        "Storage at {} has not responded for {} ms",
                        folder,
                        patience.look().multipliedBy(patience.looks()).toMillis());
            }
            standsStill.accept(unanswered >= patience.looks());
        }
    }

    private static void start(Runnable task) {
        Thread.ofPlatform().daemon().name("disk-write").start(task);
    }

    private void write() {
        try {
            touch(folder);
        } catch (IOException e) {
            // It answers. QEMU hears such things by itself.
            log.debug("Storage at {} failed a test write", folder, e);
        }
    }

    /** Whether something new can be written there now, as it turns out within that time. */
    static boolean works(Path folder, Duration limit) {
        var trouble =
                CompletableFuture.supplyAsync(() -> DiskSensor.trouble(folder), DiskWatch::start);
        var why =
                trouble.completeOnTimeout(
                                Optional.of("not responding"),
                                limit.toMillis(),
                                TimeUnit.MILLISECONDS)
                        .join();
        why.ifPresent(text -> log.warn("Storage at {} is unavailable: {}", folder, text));
        return why.isEmpty();
    }

    /**
     * Writes there past the cache, and in place: what the file system has to write besides is no
     * news. Waits for as long as the disk does.
     */
    public static void touch(Path folder) throws IOException {
        var file = folder.resolve(FILE);
        Files.createDirectories(folder);
        if (!Files.exists(file)) {
            Files.write(file, new byte[BLOCK], StandardOpenOption.CREATE, StandardOpenOption.SYNC);
        }
        overwrite(file);
    }

    private static void overwrite(Path file) throws IOException {
        var block = ByteBuffer.allocateDirect(2 * BLOCK).alignedSlice(BLOCK).limit(BLOCK);
        try (var channel = open(file)) {
            channel.write(block, 0);
        }
    }

    private static FileChannel open(Path file) throws IOException {
        try {
            if (DiskFiles.takesBlocks(file, BLOCK)) {
                return FileChannel.open(file, StandardOpenOption.WRITE, ExtendedOpenOption.DIRECT);
            }
        } catch (IOException | UnsupportedOperationException e) {
            // Some file systems in memory cannot do that.
        }
        return FileChannel.open(file, StandardOpenOption.WRITE, StandardOpenOption.DSYNC);
    }
}
