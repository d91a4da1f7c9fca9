package dev.belay.qemu.replica;

import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A full file system is no broken disk: the guest stands where it was, has heard of nothing, and
 * goes on with the same write as soon as there is room.
 */
final class DiskFullHandler {
    private static final Logger log = LoggerFactory.getLogger(DiskFullHandler.class);
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

    /** Less is used up at once. */
    private static final long MIN_FREE_BYTES = 1024 * 1024;

    /** What limits it may be something else than the file system's size, a quota say. */
    private static final int POLLS_PER_FORCED_RETRY = 15;

    private final IntFunction<Optional<Path>> diskFile;
    private final BooleanSupplier isRunning;
    private final BooleanSupplier isPaused;
    private final Runnable resumeGuest;
    private final Consumer<String> waitListener;

    /** What it waits for, for people. */
    private volatile Optional<String> waitReason = Optional.empty();

    /**
     * @param diskFile a disk's file, by its number; empty: it is another server's
     * @param isRunning whether it may go on some day
     * @param isPaused whether it still does, for a disk; asked after each try
     * @param resumeGuest lets the guest try again, if nothing speaks against it
     * @param waitListener told again and again while it does
     */
    DiskFullHandler(
            IntFunction<Optional<Path>> diskFile,
            BooleanSupplier isRunning,
            BooleanSupplier isPaused,
            Runnable resumeGuest,
            Consumer<String> waitListener) {
        this.diskFile = diskFile;
        this.isRunning = isRunning;
        this.isPaused = isPaused;
        this.resumeGuest = resumeGuest;
        this.waitListener = waitListener;
    }

    Optional<String> waitReason() {
        return waitReason;
    }

    /** The guest stands as this disk of it has no room. Returns at once. */
    synchronized void onDiskFull(int diskIndex, String diskName) {
        if (waitReason.isEmpty()) {
            waitReason = Optional.of("its disk '%s' is out of space".formatted(diskName));
            Thread.ofVirtual().name("room-" + diskName).start(() -> awaitFreeSpace(diskIndex, diskName));
        }
    }

    private void awaitFreeSpace(int diskIndex, String diskName) {
        var directory = diskFile.apply(diskIndex).map(Path::getParent);
        var reason =
                "its disk '%s' is out of space: %s is full"
                        .formatted(
                                diskName,
                                directory.map(Path::toString)
                                        .orElse("the disk directory on the other server"));
        waitReason = Optional.of(reason);
        log.warn("Guest is paused: {}", reason);
        for (var poll = 1; isRunning.getAsBoolean() && Await.sleepMillis(POLL_INTERVAL.toMillis()); poll++) {
            if ((poll % POLLS_PER_FORCED_RETRY == 0 || directory.filter(DiskFullHandler::hasFreeSpace).isPresent())
                    && tryResume()) {
                break;
            }
            waitListener.accept(reason);
        }
        waitReason = Optional.empty();
        log.info(
                "Guest is no longer waiting for space on disk '{}': space was freed or the VM has stopped",
                diskName);
    }

    private boolean tryResume() {
        resumeGuest.run();
        return Await.sleepMillis(POLL_INTERVAL.toMillis()) && !isPaused.getAsBoolean();
    }

    private static boolean hasFreeSpace(Path directory) {
        try {
            return Files.getFileStore(directory).getUnallocatedSpace() >= MIN_FREE_BYTES;
        } catch (IOException e) {
            log.debug("Could not determine the free space in {}", directory, e);
            return false;
        }
    }
}
