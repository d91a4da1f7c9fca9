package dev.belay.qemu.guest;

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
 * Waits for free space when a guest's disk is on a full file system. This is not treated as a disk
 * failure: the guest stays paused, sees no error, and retries the same write once there is space.
 */
public final class DiskFullHandler {
    private static final Logger log = LoggerFactory.getLogger(DiskFullHandler.class);
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

    /** With less free space than this, the guest would pause again immediately. */
    private static final long MIN_FREE_BYTES = 1024 * 1024;

    /**
     * The guest's failed write is retried periodically regardless of free space, because the error
     * may have another cause, such as a quota.
     */
    private static final int POLLS_PER_FORCED_RETRY = 15;

    private final IntFunction<Optional<Path>> diskFileByIndex;
    private final BooleanSupplier isReplicaAlive;
    private final BooleanSupplier isPausedOnDiskError;
    private final Runnable resumeGuest;
    private final Consumer<String> waitListener;

    /** A user-facing message, or empty if the guest is not waiting. */
    private volatile Optional<String> waitReason = Optional.empty();

    private volatile boolean isKnownToBeFull;

    /**
     * Creates the handler.
     *
     * @param diskFileByIndex returns a disk's file by index, or empty if the file is on another
     *     server
     * @param resumeGuest resumes the guest, if that is currently allowed
     * @param waitListener receives the reason repeatedly while the guest waits
     */
    public DiskFullHandler(
            IntFunction<Optional<Path>> diskFileByIndex,
            BooleanSupplier isReplicaAlive,
            BooleanSupplier isPausedOnDiskError,
            Runnable resumeGuest,
            Consumer<String> waitListener) {
        this.diskFileByIndex = diskFileByIndex;
        this.isReplicaAlive = isReplicaAlive;
        this.isPausedOnDiskError = isPausedOnDiskError;
        this.resumeGuest = resumeGuest;
        this.waitListener = waitListener;
    }

    public Optional<String> waitReason() {
        return waitReason;
    }

    /** Starts waiting for free space in the background. QEMU has already paused the guest. */
    public void onDiskFull(int diskIndex, String diskName) {
        beginWaiting(diskIndex, diskName, true);
    }

    /** Like {@link #onDiskFull}, if it is unknown whether the write failed for lack of space. */
    public void onDiskPossiblyFull(int diskIndex, String diskName) {
        beginWaiting(diskIndex, diskName, false);
    }

    private synchronized void beginWaiting(int diskIndex, String diskName, boolean isFull) {
        // Each failed retry of the write updates this.
        isKnownToBeFull = isFull;
        if (waitReason.isEmpty()) {
            waitReason = Optional.of(describe(diskName, "its disk directory"));
            Thread.ofVirtual()
                    .name("room-" + diskName)
                    .start(() -> awaitFreeSpace(diskIndex, diskName));
        }
    }

    private String describe(String diskName, String directory) {
        return isKnownToBeFull
                ? "its disk '%s' is out of space: %s is full".formatted(diskName, directory)
                : "its disk '%s' cannot be written: %s did not report its free space"
                        .formatted(diskName, directory);
    }

    private void awaitFreeSpace(int diskIndex, String diskName) {
        var directory = diskFileByIndex.apply(diskIndex).map(Path::getParent);
        var place = directory.map(Path::toString).orElse("the disk directory on the other server");
        var reason = describe(diskName, place);
        waitReason = Optional.of(reason);
        log.warn("Guest is paused: {}", reason);
        for (var poll = 1;
                isReplicaAlive.getAsBoolean() && Await.sleepMillis(POLL_INTERVAL.toMillis());
                poll++) {
            if ((poll % POLLS_PER_FORCED_RETRY == 0
                            || directory.filter(DiskFullHandler::hasFreeSpace).isPresent())
                    && tryResume()) {
                break;
            }
            reason = describe(diskName, place);
            waitReason = Optional.of(reason);
            waitListener.accept(reason);
        }
        waitReason = Optional.empty();
        log.info(
                "Guest is no longer waiting for space on disk '{}': space was freed or the VM has stopped",
                diskName);
    }

    /**
     * Resumes the guest, and returns whether it is free of disk errors one poll interval later.
     * Returns false if interrupted.
     */
    private boolean tryResume() {
        resumeGuest.run();
        return Await.sleepMillis(POLL_INTERVAL.toMillis()) && !isPausedOnDiskError.getAsBoolean();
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
