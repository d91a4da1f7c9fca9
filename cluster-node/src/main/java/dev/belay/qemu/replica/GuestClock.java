package dev.belay.qemu.replica;

import dev.belay.model.GuestOs;
import dev.belay.os.Await;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Keeps the clock of a guest right that has a guest agent. A guest's clock stands while QEMU has
 * stopped the guest: at each checkpoint, and at the end of each move.
 */
final class GuestClock {
    private static final Logger log = LoggerFactory.getLogger(GuestClock.class);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);

    /** The agent is left alone for so long after it has set the clock, as others need it, too. */
    private static final Duration MIN_CORRECTION_INTERVAL = Duration.ofMillis(500);

    /** The clock is set when it is so much behind. */
    private static final Duration MAX_UNCORRECTED_LAG = Duration.ofMillis(400);

    /**
     * No agent answers while a guest boots, and never where it has none. One that has come up is
     * not asked for so long, while the clock falls behind.
     */
    private static final Duration MAX_BACKOFF = Duration.ofSeconds(5);

    /** People are told of a clock that has lost so much. */
    private static final Duration MIN_REPORTED_LAG = Duration.ofSeconds(1);

    /** Kerberos tolerates five minutes, and time zones differ by more. */
    private static final Duration MAX_WINDOWS_CLOCK_AHEAD = Duration.ofMinutes(4);

    private final Replica replica;
    private final AtomicBoolean started = new AtomicBoolean();

    /** Since when the guest stands, on System.nanoTime; 0: it runs. */
    private long pausedAtNanos;

    private long lagNanos;

    /** Whether nobody here knows how right the clock is, as after a move. */
    private boolean lagUnknown = true;

    /** Whether the agent failed the last time that it was asked. */
    private volatile boolean lastCorrectionFailed;

    GuestClock(Replica replica) {
        this.replica = replica;
    }

    synchronized void onEvent(String name, long now) {
        if (name.equals("STOP")) {
            pausedAtNanos = now;
        } else if (name.equals("RESUME") && pausedAtNanos != 0) {
            lagNanos += now - pausedAtNanos;
            pausedAtNanos = 0;
        } else if (name.equals("RESET")) {
            // A guest that boots takes its time from its server.
            lagNanos = 0;
        }
    }

    /** Tells what the clock has lost, if that is a second or more and the agent fails. */
    Optional<Duration> lag() {
        var lag = Duration.ofNanos(currentLagNanos());
        return lastCorrectionFailed && lag.compareTo(MIN_REPORTED_LAG) >= 0
                ? Optional.of(lag)
                : Optional.empty();
    }

    /** Looks after the clock from here on, until the replica has ended. Returns at once. */
    void start() {
        if (replica.manifest().spec().guestAgent() && started.compareAndSet(false, true)) {
            Thread.ofVirtual().name("clock-" + replica.runRight().vm()).start(this::run);
        }
    }

    private void run() {
        var delay = POLL_INTERVAL;
        var backoff = MIN_CORRECTION_INTERVAL;
        while (Await.sleepMillis(delay.toMillis()) && !replica.isDetached() && !replica.hasTerminated()) {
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
     * The clock is that of the guest on another server, until this one takes over. That server
     * makes up for the pauses.
     */
    synchronized void markLagUnknown() {
        lagUnknown = true;
        lagNanos = 0;
    }

    private synchronized boolean isCorrectionDue() {
        return pausedAtNanos == 0 && (lagUnknown || lagNanos > MAX_UNCORRECTED_LAG.toNanos());
    }

    private static Duration nextBackoff(Duration delay) {
        var doubled = delay.multipliedBy(2);
        return doubled.compareTo(MAX_BACKOFF) < 0 ? doubled : MAX_BACKOFF;
    }

    private boolean tryCorrect() {
        long correctedLagNanos = currentLagNanos();
        try (var agent = GuestAgent.connect(replica.files().agentSocket())) {
            if (agent.isFrozen()) {
                if (replica.isFreezeInProgress()) {
                    return true;
                }
                // Whoever froze it has died, or the guest has moved here meanwhile.
                agent.thaw();
                log.warn("{}: thawed file systems that had been left frozen", replica.runRight());
            }
            if (needsCorrection(replica.manifest().spec().guestOs(), agent.time(), Instant.now())) {
                agent.setTime(Instant.now());
            }
            onCorrected(correctedLagNanos);
            lastCorrectionFailed = false;
            return true;
        } catch (IOException e) {
            log.atLevel(lastCorrectionFailed ? Level.DEBUG : Level.INFO)
                    .log(
                            "{}: the guest clock may be behind because the guest agent did not set it: {}",
                            replica.runRight(),
                            e.getMessage());
            lastCorrectionFailed = true;
            return false;
        }
    }

    /**
     * A guest that is ahead knows the time from somewhere else, unless it is Windows and has read
     * its hardware clock in the wrong time zone.
     */
    static boolean needsCorrection(GuestOs os, Instant guestTime, Instant now) {
        return guestTime.isBefore(now)
                || (os == GuestOs.WINDOWS && guestTime.isAfter(now.plus(MAX_WINDOWS_CLOCK_AHEAD)));
    }

    private synchronized long currentLagNanos() {
        return lagNanos;
    }

    /** What the clock lost meanwhile counts for the next time. A reset may have cleared it all. */
    private synchronized void onCorrected(long correctedLagNanos) {
        lagNanos = Math.max(0, lagNanos - correctedLagNanos);
        lagUnknown = false;
    }
}
