package dev.belay.qemu.replica;

import dev.belay.decision.VmInput.Cause;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Notices the end of what a replica lives by: of its QEMU, or of a mirror's storage daemon. Then it
 * ends the rest, tells how it came to that, and clears away what is left.
 */
final class ReplicaExitMonitor {
    private static final Logger log = LoggerFactory.getLogger(ReplicaExitMonitor.class);
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);
    private static final long MAX_EXIT_STATUS_POLLS = 500;

    private final Replica replica;
    private final ReplicaCleaner cleaner;
    private final GuestEventHandler guestEvents;
    private final Consumer<ReplicaEvent> observer;
    private final AtomicBoolean watching = new AtomicBoolean();
    private final AtomicBoolean exitDetected = new AtomicBoolean();
    private final CompletableFuture<Void> exitHandled = new CompletableFuture<>();
    private volatile boolean exitUnreported;
    private volatile boolean cleanedUp;

    /** Why this process killed it, if it was for a reason of its own. */
    private volatile Optional<String> killReason = Optional.empty();

    ReplicaExitMonitor(Replica replica, ReplicaCleaner cleaner, GuestEventHandler guestEvents, Consumer<ReplicaEvent> observer) {
        this.replica = replica;
        this.cleaner = cleaner;
        this.guestEvents = guestEvents;
        this.observer = observer;
    }

    /** The replica does not run any more, but that was not told yet. */
    boolean isExitUnreported() {
        return exitUnreported;
    }

    boolean isExitDetected() {
        return exitDetected.get();
    }

    /** Nothing of the replica is left but its taps and its folder. */
    boolean isCleanedUp() {
        return cleanedUp;
    }

    void setKillReason(String reason) {
        killReason = Optional.of(reason);
    }

    /** False when it has not ended in time. */
    boolean await(Duration timeout) {
        try {
            exitHandled.copy().orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS).join();
            return true;
        } catch (CompletionException e) {
            return !(e.getCause() instanceof TimeoutException);
        }
    }

    /** Notices the end from here on. */
    void watch() {
        if (!watching.compareAndSet(false, true)) {
            return;
        }
        ProcessHandle.of(replica.mainProcess().orElseThrow().program().pid())
                .ifPresentOrElse(handle -> handle.onExit().thenRun(this::checkExitAsync), this::checkExitAsync);
        Thread.ofVirtual().name("watch-" + replica.runRight().vm()).start(this::awaitWatchdogExit);
        if (replica.manifest().spec().runsOnXen()) {
            Thread.ofVirtual()
                    .name("xen-" + replica.runRight().vm())
                    .start(() -> new XenGuest(replica).watch(guestEvents::markPoweredOff));
        }
    }

    /** Java looks after a process that is not its child every few seconds only. */
    private void awaitWatchdogExit() {
        replica.watchdogs().awaitMainExit();
        if (!Await.until(EXIT_TIMEOUT, 1, () -> !replica.isMainProcessAlive())) {
            return;
        }
        handleExit();
    }

    void checkExitAsync() {
        Thread.ofVirtual().name("end-" + replica.runRight().vm()).start(this::awaitExitOrReconnect);
    }

    /** A closed socket is the first sign of death, a little before the process is gone. */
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
            // start() cleans up and fails.
            exitHandled.complete(null);
            return;
        }
        cleaner.blockXenOutput(replica.manifest());
        killRemainingProcesses();
        exitUnreported = false;
        boolean leaseExpired = exitStatus.map(WatchdogStatus::isLeaseExpired).orElse(false);
        observer.accept(
                guestEvents.isPoweredOff() && !leaseExpired
                        ? new ReplicaEvent.Exited(
                                replica.runRight(), Cause.POWERED_OFF, "the guest powered off")
                        : new ReplicaEvent.Exited(
                                replica.runRight(),
                                leaseExpired ? Cause.LEASE : Cause.DIED,
                                replica.manifest().mainProcessName() + ": " + reason));
        try {
            replica.awaitPairClosed();
            cleaner.removeResourcesExceptTaps(replica.manifest());
            replica.saveManifest(replica.manifest().toEnded(replica.manifest().mainProcessName() + ": " + reason));
            cleanedUp = true;
        } catch (IOException | RuntimeException e) {
            log.error("{}: cleanup failed", replica.runRight(), e);
        }
        exitHandled.complete(null);
    }

    /** Its end is told when all of it has ended: what hangs in the kernel may still write. */
    private void killRemainingProcesses() {
        while (true) {
            try {
                ReplicaCleaner.killListedProcesses(replica.manifest());
                return;
            } catch (HypervisorException e) {
                log.error(
                        "{} has exited, but counts as running until all of its processes are gone",
                        replica.runRight(),
                        e);
                if (!Await.sleepMillis(1000)) {
                    return;
                }
            }
        }
    }

    private Optional<WatchdogStatus> awaitExitStatus() {
        // Looks are counted, and not time, as the machine may stand still between two of them.
        for (int poll = 0; poll < MAX_EXIT_STATUS_POLLS; poll++) {
            var status =
                    WatchdogStatus.read(replica.files().watchdogStatus(replica.manifest().mainRole()));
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
