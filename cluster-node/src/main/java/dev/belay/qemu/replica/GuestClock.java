package dev.belay.qemu.replica;

import dev.belay.model.spec.GuestOs;
import dev.belay.os.Await;
import dev.belay.qemu.guest.GuestAgent;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Corrects a guest's clock through the QEMU guest agent. The clock falls behind whenever QEMU
 * pauses the guest, which happens at every COLO checkpoint and at the end of a live migration.
 */
final class GuestClock {
    private static final Logger log = LoggerFactory.getLogger(GuestClock.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** Leaves the agent free for other clients between corrections. */
    private static final Duration MIN_CORRECTION_INTERVAL = Duration.ofMillis(500);

    private static final Duration CORRECTION_THRESHOLD = Duration.ofMillis(400);

    /**
     * Corrections fail until the guest has started its agent. The backoff stays short so that the
     * clock is corrected soon after the agent starts.
     */
    private static final Duration MAX_BACKOFF = Duration.ofSeconds(5);

    private static final Duration MIN_REPORTED_LAG = Duration.ofSeconds(1);

    /**
     * A Windows clock that is further ahead than this is corrected. The limit is small enough to
     * catch any time zone error. It is also below the five minutes of skew that Kerberos tolerates.
     */
    private static final Duration MAX_WINDOWS_CLOCK_AHEAD = Duration.ofMinutes(4);

    private final Replica replica;
    private final AtomicBoolean started = new AtomicBoolean();

    /** The System.nanoTime at which the guest was paused, or 0 while it runs. */
    private long pausedAtNanos;

    private long lagNanos;

    /** True if this server has not observed all pauses, for example after a migration. */
    private boolean lagUnknown = true;

    private volatile boolean lastCorrectionFailed;

    GuestClock(Replica replica) {
        this.replica = replica;
    }

    synchronized void onQmpEvent(String name, long nowNanos) {
        if (name.equals("STOP")) {
            pausedAtNanos = nowNanos;
        } else if (name.equals("RESUME") && pausedAtNanos != 0) {
            lagNanos += nowNanos - pausedAtNanos;
            pausedAtNanos = 0;
        } else if (name.equals("RESET")) {
            // A booting guest reads the current time from the host.
            lagNanos = 0;
        }
    }

    /** Returns the clock's lag if it is at least a second and the last correction failed. */
    Optional<Duration> uncorrectedLag() {
        var lag = Duration.ofNanos(currentLagNanos());
        return lastCorrectionFailed && lag.compareTo(MIN_REPORTED_LAG) >= 0
                ? Optional.of(lag)
                : Optional.empty();
    }

    /** Starts correcting the clock in the background until the replica terminates. */
    void start() {
        if (replica.spec().guestAgent() && started.compareAndSet(false, true)) {
            Thread.ofVirtual().name("clock-" + replica.replicaId().vm()).start(this::run);
        }
    }

    private void run() {
        var delay = POLL_INTERVAL;
        var backoff = MIN_CORRECTION_INTERVAL;
        while (Await.sleepMillis(delay.toMillis())
                && !replica.isDetached()
                && !replica.hasTerminated()) {
            delay = POLL_INTERVAL;
            if (!replica.hasActiveGuest()) {
                markLagUnknown();
            } else if (isCorrectionDue()) {
                backoff = tryCorrect() ? MIN_CORRECTION_INTERVAL : nextBackoff(backoff);
                delay = backoff;
            }
        }
    }

    /**
     * Discards the measured lag. Called while the active guest is on another server, which then
     * corrects the clock.
     */
    synchronized void markLagUnknown() {
        lagUnknown = true;
        lagNanos = 0;
    }

    private synchronized boolean isCorrectionDue() {
        return pausedAtNanos == 0 && (lagUnknown || lagNanos > CORRECTION_THRESHOLD.toNanos());
    }

    private static Duration nextBackoff(Duration delay) {
        var doubled = delay.multipliedBy(2);
        return doubled.compareTo(MAX_BACKOFF) < 0 ? doubled : MAX_BACKOFF;
    }

    private boolean tryCorrect() {
        long correctedLagNanos = currentLagNanos();
        try (var agent = GuestAgent.connect(replica.files().agentSocket())) {
            if (agent.areFileSystemsFrozen()) {
                if (replica.isFreezeInProgress()) {
                    return true;
                }
                // This server did not request the freeze, so it is left over from a Belay crash or
                // from before a migration.
                var _ = agent.thawFileSystems();
                log.warn("{}: thawed file systems that had been left frozen", replica.replicaId());
            }
            if (shouldSetClock(replica.spec().guestOs(), agent.guestTime(), Instant.now())) {
                agent.setGuestTime(Instant.now());
            }
            onCorrected(correctedLagNanos);
            lastCorrectionFailed = false;
            return true;
        } catch (IOException e) {
            log.atLevel(lastCorrectionFailed ? Level.DEBUG : Level.INFO)
                    .log(
                            "{}: the guest clock may be behind because the guest agent did not set it: {}",
                            replica.replicaId(),
                            e.getMessage());
            lastCorrectionFailed = true;
            return false;
        }
    }

    /**
     * Returns whether to set the guest's clock. A clock that is behind is always set. A clock that
     * is ahead is left alone, because it indicates that the guest has its own time source. The
     * exception is a Windows clock that is far ahead: Windows has then read the hardware clock in
     * the wrong time zone.
     */
    static boolean shouldSetClock(GuestOs os, Instant guestTime, Instant now) {
        return guestTime.isBefore(now)
                || (os == GuestOs.WINDOWS && guestTime.isAfter(now.plus(MAX_WINDOWS_CLOCK_AHEAD)));
    }

    private synchronized long currentLagNanos() {
        return lagNanos;
    }

    /**
     * Subtracts only the corrected lag, because the guest may have paused again during the
     * correction. The result is clamped because a guest reset may have cleared the lag.
     */
    private synchronized void onCorrected(long correctedLagNanos) {
        lagNanos = Math.max(0, lagNanos - correctedLagNanos);
        lagUnknown = false;
    }
}
