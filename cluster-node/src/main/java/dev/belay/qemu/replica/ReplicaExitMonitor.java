package dev.belay.qemu.replica;

import dev.belay.decision.VmInput.Cause;
import dev.belay.os.Await;
import dev.belay.os.ProcessId;
import dev.belay.os.TimeMark;
import dev.belay.qemu.watchdog.WatchdogStatus;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects the exit of a {@link Replica}'s main process, then kills the remaining processes, reports
 * the cause and cleans up. The main process is QEMU, or the storage daemon for a disk mirror or a
 * Xen guest.
 */
final class ReplicaExitMonitor {
    private static final Logger log = LoggerFactory.getLogger(ReplicaExitMonitor.class);
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);
    private static final long MAX_EXIT_STATUS_POLLS = 500;

    private final Replica replica;
    private final ReplicaCleaner cleaner;
    private final GuestEventHandler guestEvents;
    private final Consumer<ReplicaEvent> listener;
    private final Set<ProcessId> watchedProcesses = ConcurrentHashMap.newKeySet();
    private final AtomicBoolean exitDetected = new AtomicBoolean();
    private final CompletableFuture<Void> exitHandled = new CompletableFuture<>();

    /**
     * True while the main process has exited but the remaining processes are still being killed.
     */
    private volatile boolean exitUnreported;

    private volatile boolean cleanedUp;

    /**
     * If present, this reason is reported instead of the exit status that the main process's
     * watchdog recorded.
     */
    private volatile Optional<String> killReason = Optional.empty();

    ReplicaExitMonitor(
            Replica replica,
            ReplicaCleaner cleaner,
            GuestEventHandler guestEvents,
            Consumer<ReplicaEvent> listener) {
        this.replica = replica;
        this.cleaner = cleaner;
        this.guestEvents = guestEvents;
        this.listener = listener;
    }

    boolean isExitUnreported() {
        return exitUnreported;
    }

    boolean isExitDetected() {
        return exitDetected.get();
    }

    /**
     * Returns true if all resources have been removed, except for the tap devices and the runtime
     * directory.
     */
    boolean isCleanedUp() {
        return cleanedUp;
    }

    void setKillReason(String reason) {
        killReason = Optional.of(reason);
    }

    /** Returns false on timeout. */
    boolean awaitExitHandled(Duration timeout) {
        try {
            exitHandled.copy().orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS).join();
            return true;
        } catch (CompletionException e) {
            return !(e.getCause() instanceof TimeoutException);
        }
    }

    /** Starts monitoring. Repeated calls have no effect, unless the main process has changed. */
    void watch() {
        var process = replica.mainProcess().orElseThrow().program();
        watchedProcesses.removeIf(watched -> !watched.equals(process) && !watched.isAlive());
        if (!watchedProcesses.add(process)) {
            return;
        }
        ProcessHandle.of(process.pid())
                .ifPresentOrElse(
                        handle -> handle.onExit().thenRun(this::checkExitAsync),
                        this::checkExitAsync);
        Thread.ofVirtual().name("watch-" + replica.replicaId().vm()).start(this::awaitWatchdogExit);
        if (replica.spec().runsOnXen()) {
            Thread.ofVirtual()
                    .name("xen-" + replica.replicaId().vm())
                    .start(() -> new XenGuest(replica).watch(guestEvents::markPoweredOff));
        }
    }

    /**
     * Waits for the watchdog process, which exits together with the main process. This is faster
     * than {@code ProcessHandle.onExit}, which polls non-child processes only every few seconds.
     */
    private void awaitWatchdogExit() {
        replica.watchdogs().awaitMainWatchdogExit();
        if (!Await.until(EXIT_TIMEOUT, 1, () -> !replica.isMainProcessAlive())) {
            return;
        }
        handleExit();
    }

    void checkExitAsync() {
        Thread.ofVirtual()
                .name("end-" + replica.replicaId().vm())
                .start(this::awaitExitOrReconnect);
    }

    /**
     * Handles the main process's exit, or reconnects if the process stays alive. The brief wait is
     * needed because a process closes its QMP connection shortly before it exits.
     */
    private void awaitExitOrReconnect() {
        var deadline = TimeMark.after(EXIT_TIMEOUT);
        while (replica.isMainProcessAlive()) {
            if (deadline.hasPassed()) {
                replica.connections().reconnect();
                return;
            }
            if (replica.isDetached() || !Await.sleepMillis(1)) {
                return;
            }
        }
        handleExit();
    }

    private void handleExit() {
        if (replica.isDetached() || !exitDetected.compareAndSet(false, true)) {
            return;
        }
        var exitStatus = awaitExitStatus();
        var reason =
                killReason
                        .or(() -> exitStatus.map(WatchdogStatus::exitDescription))
                        .orElse("its watchdog recorded no exit status");
        exitUnreported = replica.isRunning();
        boolean wasRunning = replica.markTerminated();
        if (!wasRunning) {
            // The replica had not finished starting. The thread that started it cleans up and
            // reports the failure.
            exitHandled.complete(null);
            return;
        }
        cleaner.blockXenOutput(replica.manifest());
        killRemainingProcesses();
        exitUnreported = false;
        boolean leaseExpired = exitStatus.map(WatchdogStatus::wasKilledAtLeaseExpiry).orElse(false);
        listener.accept(
                guestEvents.isPoweredOff() && !leaseExpired
                        ? new ReplicaEvent.Exited(
                                replica.replicaId(), Cause.POWERED_OFF, "the guest powered off")
                        : new ReplicaEvent.Exited(
                                replica.replicaId(),
                                leaseExpired ? Cause.LEASE : Cause.DIED,
                                replica.manifest().mainProcessName() + ": " + reason));
        replica.closeDisks();
        try {
            replica.awaitPairClosed();
            cleaner.removeResourcesExceptTaps(replica.manifest());
            replica.saveManifest(
                    replica.manifest()
                            .toEnded(replica.manifest().mainProcessName() + ": " + reason));
            cleanedUp = true;
        } catch (IOException | RuntimeException e) {
            log.error("{}: cleanup failed", replica.replicaId(), e);
        }
        exitHandled.complete(null);
    }

    /**
     * Retries until all processes have exited. The exit must not be reported earlier, because a
     * process that hangs in the kernel may still write to the disks.
     */
    private void killRemainingProcesses() {
        while (true) {
            try {
                ReplicaCleaner.killListedProcesses(replica.manifest());
                return;
            } catch (HypervisorException e) {
                log.error(
                        "{} has exited, but counts as running until all of its processes are gone",
                        replica.replicaId(),
                        e);
                if (!Await.sleepMillis(1000)) {
                    return;
                }
            }
        }
    }

    private Optional<WatchdogStatus> awaitExitStatus() {
        // Count polls rather than time. If the whole machine stalled between two polls, a time
        // limit could expire before the watchdog had a chance to write its status.
        for (int poll = 0; poll < MAX_EXIT_STATUS_POLLS; poll++) {
            var status =
                    WatchdogStatus.read(
                            replica.files().watchdogStatus(replica.manifest().mainRole()));
            if (status.map(WatchdogStatus::hasExited).orElse(false)) {
                return status;
            }
            if (!Await.sleepMillis(1)) {
                return Optional.empty();
            }
        }
        return Optional.empty();
    }
}
