package dev.belay.qemu.replica;

import dev.belay.os.BootClock;
import dev.belay.os.TimeMark;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.watchdog.Watchdog;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Controls the watchdogs of a {@link Replica}'s processes: QEMU, the storage daemon and the TPM
 * emulator. Each watchdog pauses or kills its process by a deadline. The deadline is extended
 * whenever the server's lease is renewed, or a peer confirms that lockstep is intact (safety rule
 * 9). Deadlines are {@link BootClock} times in nanoseconds.
 */
public final class ReplicaWatchdogs {
    private static final Logger log = LoggerFactory.getLogger(ReplicaWatchdogs.class);

    /** A working watchdog resumes its process sooner than this, even on a busy server. */
    private static final long RESUME_TIMEOUT_NANOS = 5_000_000_000L;

    /**
     * If two lease grants are further apart than this, the server lost contact with the cluster in
     * between.
     */
    private static final long MAX_GRANT_GAP_NANOS = 2_000_000_000L;

    /** How much later than this server another one may get its lease back after a common outage. */
    private static final Duration PEER_RESUME_GRACE = Duration.ofSeconds(2);

    /** The longest pause with a shared disk if a failover may have to wait for its end. */
    private static final Duration SHORT_PAUSE = Duration.ofSeconds(10);

    private final Replica replica;
    private final AtomicBoolean hasRefreshedPauseLimit = new AtomicBoolean();
    private final Watchdog qemuWatchdog;
    private final Watchdog storageWatchdog;
    private final Watchdog tpmWatchdog;

    private volatile Optional<Role> startingProcess = Optional.empty();

    /**
     * The System.nanoTime of the first attempt to resume the paused replica, or 0 if no attempt is
     * pending.
     */
    private volatile long resumeRequestedAt;

    /** The deadline of the latest attempt to resume, or 0 once its success has been logged. */
    private volatile long unconfirmedResumeDeadline;

    /** The System.nanoTime of the last lease grant, or 0 if there was none. */
    private volatile long lastGrantAt;

    private volatile TimeMark peerResumeDeadline = TimeMark.now();

    ReplicaWatchdogs(Replica replica) {
        this.replica = replica;
        this.qemuWatchdog = new Watchdog(replica.files().watchdogSocket(Role.QEMU));
        this.storageWatchdog = new Watchdog(replica.files().watchdogSocket(Role.STORAGE));
        this.tpmWatchdog = new Watchdog(replica.files().watchdogSocket(Role.TPM));
    }

    private List<Watchdog> activeWatchdogs() {
        var starting = startingProcess;
        var manifest = replica.manifest();
        return Stream.of(
                        manifest.storage()
                                .map(_ -> storageWatchdog)
                                .or(() ->
                                        starting.filter(Role.STORAGE::equals)
                                                .map(_ -> storageWatchdog)),
                        manifest.tpm()
                                .map(_ -> tpmWatchdog)
                                .or(() -> starting.filter(Role.TPM::equals).map(_ -> tpmWatchdog)),
                        manifest.qemu()
                                .map(_ -> qemuWatchdog)
                                .or(() ->
                                        starting.filter(Role.QEMU::equals).map(_ -> qemuWatchdog)))
                .flatMap(Optional::stream)
                .toList();
    }

    /**
     * Sets the process that is being started. Its watchdog needs lease grants even though the
     * replica's manifest does not list the process yet.
     */
    public void setStartingProcess(Optional<Role> role) {
        startingProcess = role;
    }

    /** Extends the deadline of all watchdogs without blocking. */
    public void extendDeadline(long deadline) {
        activeWatchdogs().forEach(watchdog -> watchdog.extendDeadline(deadline));
    }

    /**
     * Extends the deadline and blocks until all watchdogs reply. Returns true if all of them
     * accepted it.
     */
    public boolean extendDeadlineAndWait(long deadline) {
        return activeWatchdogs().stream()
                .map(watchdog -> watchdog.extendDeadlineAndWait(deadline))
                .reduce(true, Boolean::logicalAnd);
    }

    /**
     * Returns true if any watchdog is presumed to have paused its process. This method is
     * thread-safe and does not block.
     */
    public boolean isPaused() {
        long now = BootClock.nanos();
        return activeWatchdogs().stream().anyMatch(watchdog -> watchdog.isPaused(now));
    }

    /**
     * Makes the watchdogs pause the replica at lease expiry instead of killing it, so that it can
     * resume with the next lease. This method blocks.
     *
     * @param sharedDiskPause the longest pause if the replica keeps a shared disk locked
     */
    public synchronized void enablePausing(Duration sharedDiskPause) {
        boolean endsAtFailover = Files.isSymbolicLink(replica.files().epochFileLink());
        var limit =
                endsAtFailover || sharedDiskPause.compareTo(SHORT_PAUSE) < 0
                        ? sharedDiskPause
                        : SHORT_PAUSE;
        Predicate<Watchdog> enable =
                holdsDiskLock()
                        ? watchdog -> watchdog.enableLimitedPausing(limit, replica.files())
                        : Watchdog::enablePausing;
        if (!activeWatchdogs().stream().allMatch(enable)) {
            log.warn(
                    "{} will be killed if its lease expires, because its watchdog cannot pause it",
                    replica.replicaId());
            return;
        }
        try {
            Files.writeString(replica.files().pausableMarker(), "");
        } catch (IOException e) {
            log.warn("{}: cannot record that it can pause: {}", replica.replicaId(), e.toString());
        }
    }

    /**
     * Replaces the pause limit that an earlier node process may have set. Repeated calls have no
     * effect. This method does not block.
     */
    public void refreshPauseLimit(Duration sharedDiskPause) {
        if (hasRefreshedPauseLimit.compareAndSet(false, true) && holdsDiskLock()) {
            Thread.startVirtualThread(() -> updatePauseLimit(sharedDiskPause));
        }
    }

    private synchronized void updatePauseLimit(Duration sharedDiskPause) {
        if (replica.isRunning() && Files.exists(replica.files().pausableMarker())) {
            enablePausing(sharedDiskPause);
        }
    }

    private boolean holdsDiskLock() {
        return !replica.manifest().isMirror() && replica.spec().locksSharedFile();
    }

    /** Pauses the replica until the next lease grant, if pausing is enabled. */
    public void pause() {
        activeWatchdogs().forEach(Watchdog::pause);
    }

    /**
     * Asks QEMU's watchdog to set TCP_NODELAY on QEMU's connections, without blocking. Call this
     * once all connections are established.
     */
    public void enableTcpNoDelay() {
        qemuWatchdog.enableTcpNoDelay();
    }

    /**
     * Lets the replica run until the new lease's deadline, resuming it if necessary. The lease must
     * come from the cluster's quorum. This method does not block.
     *
     * @param beforeResume called just before a paused replica is resumed
     */
    public void onLeaseGranted(long deadline, Duration killBudget, Runnable beforeResume) {
        if (replica.hasTerminated()) {
            return;
        }
        long now = System.nanoTime();
        if (lastGrantAt != 0 && now - lastGrantAt > MAX_GRANT_GAP_NANOS) {
            // Restart the resume timeout. Since the previous grant, the replica may have resumed
            // and been paused again.
            resumeRequestedAt = 0;
        }
        if (lastGrantAt == 0 || isPaused()) {
            peerResumeDeadline = TimeMark.after(PEER_RESUME_GRACE);
        }
        lastGrantAt = now;
        if (isPaused()) {
            beforeResume.run();
            resume(deadline, killBudget);
        } else {
            completePendingResume();
            extendDeadline(deadline);
        }
    }

    /**
     * Returns true if a lease was granted after the given System.nanoTime. Without such a grant,
     * this server may itself be cut off from the network, so it must not conclude that another
     * server has failed. The first grants after an outage count only after a delay, because the
     * other server's replica may still be paused by the same outage.
     */
    public boolean wasLeaseGrantedSince(long sinceNanos) {
        long grantAt = lastGrantAt;
        return grantAt != 0 && grantAt - sinceNanos > 0 && peerResumeDeadline.hasPassed();
    }

    /**
     * Resumes the replica. If it stays paused for too long, it is killed so that the VM is
     * restarted.
     */
    private void resume(long deadline, Duration killBudget) {
        long requestedAt = resumeRequestedAt;
        // On a congested link, grants can arrive too late to resume the replica, or to keep it
        // running until the next one. Neither means that a watchdog has failed.
        if (requestedAt == 0
                || !Watchdog.leavesTimeToRun(deadline, killBudget)
                || wasLastResumeAccepted()) {
            resumeRequestedAt = System.nanoTime();
        } else if (System.nanoTime() - requestedAt > RESUME_TIMEOUT_NANOS) {
            log.error("{} did not resume after being paused; killing it", replica.replicaId());
            replica.killMainProcess();
        }
        unconfirmedResumeDeadline = deadline;
        activeWatchdogs().forEach(watchdog -> watchdog.wake(deadline));
    }

    /** A watchdog that has killed its process accepts no deadline. */
    private boolean wasLastResumeAccepted() {
        long deadline = unconfirmedResumeDeadline;
        return deadline != 0
                && activeWatchdogs().stream()
                        .allMatch(watchdog -> watchdog.hasAcceptedDeadline(deadline));
    }

    private void completePendingResume() {
        resumeRequestedAt = 0;
        if (wasLastResumeAccepted()) {
            log.info(
                    "{} resumed after being paused while its server had no lease",
                    replica.replicaId());
            unconfirmedResumeDeadline = 0;
        }
    }

    /** Removes all deadlines, and returns whether that succeeded. This method blocks. */
    boolean disarm() {
        return activeWatchdogs().stream().allMatch(Watchdog::disarm);
    }

    /** Restores all deadlines, and returns whether that succeeded. This method blocks. */
    boolean arm(long deadline) {
        return activeWatchdogs().stream().allMatch(watchdog -> watchdog.arm(deadline));
    }

    boolean areDisarmed() {
        return activeWatchdogs().stream().allMatch(Watchdog::isDisarmed);
    }

    void awaitMainWatchdogExit() {
        (replica.isMirror() ? storageWatchdog : qemuWatchdog).awaitExit();
    }
}
