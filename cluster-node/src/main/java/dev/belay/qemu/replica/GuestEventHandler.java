package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.replica.ReplicaEvent;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a replica's QEMU says of its guest and its disks: each failure is told once. */
final class GuestEventHandler {
    private static final Logger log = LoggerFactory.getLogger(GuestEventHandler.class);

    private static final String IO_ERROR_PAUSE_REASON = "QEMU paused the guest after an I/O error";

    private final Manifest manifest;
    private final Consumer<ReplicaEvent> observer;
    private final AtomicBoolean panicked = new AtomicBoolean();
    private final Set<String> failedDisks = ConcurrentHashMap.newKeySet();
    private volatile boolean guestStarted;
    private volatile boolean poweredOff;

    /** Who hears first what may concern a pair; none: it is alone. */
    private final Supplier<@Nullable PairListener> pairListener;

    private final DiskErrorRetrier retrier;
    private final DiskFullHandler diskFullHandler;
    private final GuestCrashDetector crashDetector;
    private final Runnable resumeGuest;
    private final Runnable quitQemu;

    /**
     * @param resumeGuest lets a guest go on that stands still for a disk, if nothing speaks against it
     * @param quitQemu ends QEMU, whose guest is off
     * @param diskFile a disk's file, by its number; empty: it is another server's
     * @param isRunning whether it may go on some day
     * @param isPaused whether it stands for a disk
     */
    GuestEventHandler(
            Manifest manifest,
            GuestCrashDetector crashDetector,
            Supplier<@Nullable PairListener> pairListener,
            Runnable resumeGuest,
            Runnable quitQemu,
            IntFunction<Optional<Path>> diskFile,
            BooleanSupplier isRunning,
            BooleanSupplier isPaused,
            Consumer<ReplicaEvent> observer) {
        this.pairListener = pairListener;
        this.retrier = new DiskErrorRetrier(resumeGuest);
        this.diskFullHandler = new DiskFullHandler(diskFile, isRunning, isPaused, resumeGuest, this::onWaitingForSpace);
        this.resumeGuest = resumeGuest;
        this.quitQemu = quitQemu;
        this.manifest = manifest;
        this.crashDetector = crashDetector;
        this.observer = observer;
        this.guestStarted = manifest.phase() == Manifest.Phase.RUNNING;
    }

    /** From here on the guest may run, and so have failures worth telling. */
    void onGuestStarting() {
        guestStarted = true;
    }

    void markPoweredOff() {
        poweredOff = true;
    }

    /** Whether it switched itself off. */
    boolean isPoweredOff() {
        return poweredOff;
    }

    /**
     * Its QEMU stands now. Two in lockstep end together, by the word of whoever decides about them:
     * the second one may be ahead of the first, and does what that did with the next checkpoint.
     */
    void onPoweredOff() {
        var listener = pairListener.get();
        if (listener != null && listener.isInLockstep()) {
            if (listener.isPrimary()) {
                observer.accept(new ReplicaEvent.PoweredOff(manifest.runRight()));
            }
        } else {
            poweredOff = true;
            quitQemu.run();
        }
    }

    void onEvent(String name, JsonNode data) {
        var listener = pairListener.get();
        if (listener != null) {
            listener.onEvent(name, data);
        }
        switch (name) {
            case "GUEST_PANICKED" -> onPanic();
            case "RESET" -> {
                // libvirt reboots a guest by shutting it down and resetting it.
                poweredOff = false;
                if (data.path("guest").asBoolean()) {
                    crashDetector.onReset();
                }
            }
            case "RESUME" -> {
                if (listener != null && listener.isInLockstep() && !listener.isPrimary()) {
                    crashDetector.clear();
                }
            }
            case "SHUTDOWN" -> {
                if (data.path("reason").asText().equals("guest-shutdown")) {
                    onPoweredOff();
                }
            }
            case "BLOCK_IO_ERROR" -> onIoError(data);
            case "QUORUM_REPORT_BAD" -> recordIfReadError(data.path("type"));
            case "BLOCK_JOB_ERROR" -> recordIfReadError(data.path("operation"));
            default -> log.debug("{} {} {}", manifest.runRight(), name, data);
        }
    }

    private void recordIfReadError(JsonNode operation) {
        if (operation.asText().equals("read")) {
            retrier.onReadError();
        }
    }

    /** Told by the guest's device: while a disk is copied, the node is one of the copy's. */
    private void onIoError(JsonNode data) {
        var diskIndex =
                data.has("qom-path")
                        ? QemuCommand.diskIndexOfPath(data.path("qom-path").asText())
                        : QemuCommand.diskIndexOfNode(data.path("node-name").asText());
        if (diskIndex.isEmpty()) {
            return;
        }
        var reason = data.path("reason").asText();
        if (data.path("action").asText().equals("stop")) {
            onPausedByIoError(diskIndex.getAsInt(), reason, data.path("nospace").asBoolean());
        } else {
            onReadErrorPassedToGuest(diskIndex.getAsInt(), reason);
        }
    }

    /** The guest was told that a sector cannot be read, and goes on. */
    private void onReadErrorPassedToGuest(int diskIndex, String reason) {
        retrier.onReadError();
        log.warn(
                "{}: read error on disk {}, and no other copy is available: {}",
                manifest.runRight(),
                diskIndex,
                reason);
        var listener = pairListener.get();
        if (listener != null && listener.isInLockstep()) {
            // The other one, which runs the same guest, was not.
            reportDiskFailure(diskIndex, reason);
        }
    }

    void onPanic() {
        if (panicked.compareAndSet(false, true)) {
            observer.accept(new ReplicaEvent.Panicked(manifest.runRight()));
        }
    }

    private void onPausedByIoError(int diskIndex, String reason, boolean isFull) {
        var listener = pairListener.get();
        // What borrows has no other disk: whether that one is lost is told otherwise.
        boolean isBorrowedDiskFull = isFull && listener != null && listener.isBorrowing();
        if (!isBorrowedDiskFull && listener != null && listener.tryHandleIoError()) {
            return;
        }
        if (listener != null && listener.isInLockstep()) {
            // The other one goes on at once.
            reportDiskFailure(diskIndex, reason);
        } else if (isFull) {
            diskFullHandler.onDiskFull(diskIndex, diskName(diskIndex));
        } else {
            retrier.onGuestPaused(() -> reportDiskFailure(diskIndex, reason));
        }
    }

    /** Another server's copy may have room. */
    private void onWaitingForSpace(String reason) {
        var listener = pairListener.get();
        if (listener != null && !listener.isBorrowing()) {
            observer.accept(new ReplicaEvent.DiskUnresponsive(manifest.runRight(), reason));
        }
    }

    /** What is wrong with the guest although it runs; for people. */
    Optional<String> problem() {
        return diskFullHandler.waitReason().or(crashDetector::problem);
    }

    private String diskName(int diskIndex) {
        var disks = manifest.spec().disks();
        return diskIndex < disks.size() ? disks.get(diskIndex).name() : QemuCommand.topNodeName(diskIndex);
    }

    private void reportDiskFailure(int diskIndex, String reason) {
        var name = diskName(diskIndex);
        if (guestStarted && failedDisks.add(name)) {
            observer.accept(new ReplicaEvent.DiskFailed(manifest.runRight(), name, reason));
        }
    }

    /**
     * The guest still stands for a disk. While a pair ends its I/O errors are the pair's, and one
     * that comes after it has let the guest go on was told to nobody.
     *
     * @return false: a pair may yet let it go on
     */
    boolean tryHandleIoErrorPause() {
        if (diskFullHandler.waitReason().isPresent()) {
            return true;
        }
        if (pairListener.get() != null) {
            return false;
        }
        if (failedDisks.isEmpty()) {
            reportDiskFailure(0, IO_ERROR_PAUSE_REASON);
        }
        return true;
    }

    /**
     * QEMU had paused the guest for an I/O error before this process watched. Which disk it was,
     * and whether it is only full, is told when the guest tries again.
     */
    void onAlreadyPausedByIoError() {
        var listener = pairListener.get();
        if (listener == null && failedDisks.isEmpty()) {
            resumeGuest.run();
        } else if (listener == null || !listener.tryHandleMissedIoError()) {
            reportDiskFailure(0, IO_ERROR_PAUSE_REASON);
        }
    }

    void reportAllDisksFailed(String reason) {
        for (var diskIndex = 0; diskIndex < manifest.spec().disks().size(); diskIndex++) {
            reportDiskFailure(diskIndex, reason);
        }
    }
}
