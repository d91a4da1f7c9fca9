package dev.belay.qemu.replica;

import dev.belay.qemu.disk.FreeSpace;
import dev.belay.qemu.guest.DiskErrorRetrier;
import dev.belay.qemu.guest.DiskFullHandler;
import dev.belay.qemu.guest.GuestCrashDetector;
import dev.belay.qemu.runtime.Manifest;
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
import tools.jackson.databind.JsonNode;

/**
 * Translates QEMU's events about a guest and its disks into {@link ReplicaEvent}s. A panic or a
 * failed disk is reported only once.
 *
 * <p>The VM may be paired with a peer on another server, in which case a {@link PairListener}
 * receives each event first. The peer either mirrors the disks or runs the same guest in lockstep,
 * as primary or secondary.
 */
final class GuestEventHandler {
    private static final Logger log = LoggerFactory.getLogger(GuestEventHandler.class);

    private static final String IO_ERROR_PAUSE_REASON = "QEMU paused the guest after an I/O error";

    private final Supplier<Manifest> manifest;
    private final Consumer<ReplicaEvent> eventSink;
    private final AtomicBoolean panicked = new AtomicBoolean();
    private final Set<String> failedDisks = ConcurrentHashMap.newKeySet();
    private volatile boolean guestStarted;
    private volatile boolean poweredOff;

    /** Supplies null while the replica is unpaired. */
    private final Supplier<@Nullable PairListener> pairListener;

    private final DiskErrorRetrier diskErrorRetrier;
    private final DiskFullHandler diskFullHandler;
    private final GuestCrashDetector crashDetector;
    private final Runnable resumeGuest;
    private final Runnable quitQemu;
    private final Supplier<FreeSpace> freeSpaceBehindRing;

    /**
     * Creates the handler.
     *
     * @param resumeGuest resumes a guest that is paused on a disk error, if that is currently
     *     allowed
     * @param diskFileLookup returns a disk's file by index, or empty if it is on another server
     * @param freeSpaceBehindRing tells a full disk from a failed one, which the shared-memory ring
     *     cannot
     */
    GuestEventHandler(
            Supplier<Manifest> manifest,
            GuestCrashDetector crashDetector,
            Supplier<@Nullable PairListener> pairListener,
            Runnable resumeGuest,
            Runnable quitQemu,
            IntFunction<Optional<Path>> diskFileLookup,
            BooleanSupplier isRunning,
            BooleanSupplier isPausedByIoError,
            Supplier<FreeSpace> freeSpaceBehindRing,
            Consumer<ReplicaEvent> eventSink) {
        this.pairListener = pairListener;
        this.diskErrorRetrier = new DiskErrorRetrier(resumeGuest);
        this.diskFullHandler =
                new DiskFullHandler(
                        diskFileLookup,
                        isRunning,
                        isPausedByIoError,
                        resumeGuest,
                        this::onWaitingForSpace);
        this.resumeGuest = resumeGuest;
        this.quitQemu = quitQemu;
        this.freeSpaceBehindRing = freeSpaceBehindRing;
        this.manifest = manifest;
        this.crashDetector = crashDetector;
        this.eventSink = eventSink;
        this.guestStarted = manifest.get().phase() == Manifest.Phase.RUNNING;
    }

    /** Starts reporting disk failures. They are ignored until the guest is about to run. */
    void onGuestStarting() {
        guestStarted = true;
    }

    void markPoweredOff() {
        poweredOff = true;
    }

    boolean isPoweredOff() {
        return poweredOff;
    }

    /**
     * Handles a guest power-off, which leaves QEMU paused.
     *
     * <p>In lockstep, only the primary reports the power-off. The cluster then terminates both
     * instances. A power-off on the secondary is ignored, because the next checkpoint overwrites
     * the secondary's state with the primary's.
     */
    void onPoweredOff() {
        var listener = pairListener.get();
        if (listener != null && listener.isInLockstep()) {
            if (listener.isPrimary()) {
                eventSink.accept(new ReplicaEvent.PoweredOff(manifest.get().replicaId()));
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
                if (data.path("guest").asBoolean(false)) {
                    crashDetector.onReset();
                }
            }
            case "RESUME" -> {
                if (listener != null && listener.isInLockstep() && !listener.isPrimary()) {
                    crashDetector.clear();
                }
            }
            case "SHUTDOWN" -> {
                if (data.path("reason").asString("").equals("guest-shutdown")) {
                    onPoweredOff();
                }
            }
            case "BLOCK_IO_ERROR" -> onIoError(data);
            case "QUORUM_REPORT_BAD" -> recordIfReadError(data.path("type"));
            case "BLOCK_JOB_ERROR" -> recordIfReadError(data.path("operation"));
            default -> log.debug("{} {} {}", manifest.get().replicaId(), name, data);
        }
    }

    private void recordIfReadError(JsonNode operation) {
        if (operation.asString("").equals("read")) {
            diskErrorRetrier.onReadError();
        }
    }

    /**
     * Handles an I/O error. The disk is identified by its device path if possible, because the
     * block node in the event may belong to a copy job rather than to the disk.
     */
    private void onIoError(JsonNode data) {
        var diskIndex =
                data.has("qom-path")
                        ? QemuCommand.diskIndexOfPath(data.path("qom-path").asString(""))
                        : QemuCommand.diskIndexOfNode(data.path("node-name").asString(""));
        if (diskIndex.isEmpty()) {
            return;
        }
        var reason = data.path("reason").asString("");
        if (data.path("action").asString("").equals("stop")) {
            onPausedByIoError(diskIndex.getAsInt(), reason, freeSpaceAt(data));
        } else {
            onReadErrorPassedToGuest(diskIndex.getAsInt(), reason);
        }
    }

    private FreeSpace freeSpaceAt(JsonNode error) {
        if (error.path("nospace").asBoolean(false)) {
            return FreeSpace.EXHAUSTED;
        }
        return error.path("operation").asString("").equals("write")
                ? freeSpaceBehindRing.get()
                : FreeSpace.NOT_THE_CAUSE;
    }

    private void onReadErrorPassedToGuest(int diskIndex, String reason) {
        diskErrorRetrier.onReadError();
        log.warn(
                "{}: read error on disk {}, and no other copy is available: {}",
                manifest.get().replicaId(),
                diskIndex,
                reason);
        var listener = pairListener.get();
        if (listener != null && listener.isInLockstep()) {
            listener.onLockstepReadError(diskName(diskIndex));
            // The lockstep peer did not see this error, so the two guests have diverged.
            reportDiskFailure(diskIndex, reason);
        }
    }

    void onPanic() {
        if (panicked.compareAndSet(false, true)) {
            eventSink.accept(new ReplicaEvent.Panicked(manifest.get().replicaId()));
        }
    }

    private void onPausedByIoError(int diskIndex, String reason, FreeSpace freeSpace) {
        // In doubt, the guest waits as for a full disk, because a failed one can restart it.
        boolean mayBeFull = freeSpace != FreeSpace.NOT_THE_CAUSE;
        var listener = pairListener.get();
        // A guest that borrows (runs on) the mirror's disks has no other copy to switch to. If
        // those disks are full, bypass the pair listener and wait for free space. A loss of the
        // mirror's disks is reported separately.
        boolean isMirrorDiskFull =
                mayBeFull && listener != null && listener.isBorrowingMirrorDisks();
        if (!isMirrorDiskFull && listener != null && listener.tryHandleIoError()) {
            return;
        }
        if (listener != null && listener.isInLockstep()) {
            // Do not wait or retry, because the lockstep peer can continue immediately.
            reportDiskFailure(diskIndex, reason);
        } else if (freeSpace == FreeSpace.UNKNOWN) {
            diskFullHandler.onDiskPossiblyFull(diskIndex, diskName(diskIndex));
        } else if (mayBeFull) {
            diskFullHandler.onDiskFull(diskIndex, diskName(diskIndex));
        } else if (listener != null && listener.hasLocalWriteCertainlyFailed()) {
            reportDiskFailure(diskIndex, reason);
        } else {
            diskErrorRetrier.onGuestPaused(() -> reportDiskFailure(diskIndex, reason));
        }
    }

    /**
     * Reports the full disk as unresponsive so that the guest can switch to the peer's copy, which
     * may have free space.
     */
    private void onWaitingForSpace(String reason) {
        var listener = pairListener.get();
        if (listener != null && !listener.isBorrowingMirrorDisks()) {
            eventSink.accept(new ReplicaEvent.DiskUnresponsive(manifest.get().replicaId(), reason));
        }
    }

    /** Returns a user-facing description of any problem with the running guest. */
    Optional<String> problem() {
        return diskFullHandler.waitReason().or(crashDetector::findProblem);
    }

    private String diskName(int diskIndex) {
        var disks = manifest.get().spec().disks();
        return diskIndex < disks.size()
                ? disks.get(diskIndex).name()
                : QemuCommand.topNodeName(diskIndex);
    }

    void reportDiskFailure(int diskIndex, String reason) {
        var name = diskName(diskIndex);
        if (guestStarted && failedDisks.add(name)) {
            eventSink.accept(new ReplicaEvent.DiskFailed(manifest.get().replicaId(), name, reason));
        }
    }

    /**
     * Reports a disk failure if a guest remains paused on an unhandled I/O error. An error goes
     * unhandled if it occurs while a pair is being dissolved, because the pair listener suppresses
     * I/O error events during that time.
     *
     * @return false if the replica is still paired, because the pair listener may yet resume the
     *     guest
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
     * Handles a guest that was already paused on an I/O error when Belay connected to QEMU.
     * Resuming the guest triggers the error again, and the new event shows which disk failed and
     * whether it is merely full.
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
        for (var diskIndex = 0; diskIndex < manifest.get().spec().disks().size(); diskIndex++) {
            reportDiskFailure(diskIndex, reason);
        }
    }
}
