package dev.belay.qemu.replica;

import dev.belay.model.GuestSystem;
import dev.belay.os.Waiting;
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
    private static final Duration LOOK = Duration.ofMillis(100);

    /** The agent is left alone for so long after it has set the clock, as others need it, too. */
    private static final Duration REST = Duration.ofMillis(500);

    /** The clock is set when it is so much behind. */
    private static final Duration MOST_BEHIND = Duration.ofMillis(400);

    /**
     * No agent answers while a guest boots, and never where it has none. One that has come up is
     * not asked for so long, while the clock falls behind.
     */
    private static final Duration LONGEST_PAUSE = Duration.ofSeconds(5);

    /** People are told of a clock that has lost so much. */
    private static final Duration WORTH_TELLING = Duration.ofSeconds(1);

    /** Kerberos tolerates five minutes, and time zones differ by more. */
    private static final Duration FAR_AHEAD = Duration.ofMinutes(4);

    private final Replica replica;
    private final AtomicBoolean kept = new AtomicBoolean();

    /** Since when the guest stands, on System.nanoTime; 0: it runs. */
    private long stoppedAt;

    private long behindNanos;

    /** Whether nobody here knows how right the clock is, as after a move. */
    private boolean unknown = true;

    /** Whether the agent failed the last time that it was asked. */
    private volatile boolean failedBefore;

    GuestClock(Replica replica) {
        this.replica = replica;
    }

    synchronized void onEvent(String name, long now) {
        if (name.equals("STOP")) {
            stoppedAt = now;
        } else if (name.equals("RESUME") && stoppedAt != 0) {
            behindNanos += now - stoppedAt;
            stoppedAt = 0;
        } else if (name.equals("RESET")) {
            // A guest that boots takes its time from its server.
            behindNanos = 0;
        }
    }

    /** Tells what the clock has lost, if that is a second or more and the agent fails. */
    Optional<Duration> lag() {
        var lag = Duration.ofNanos(behindNow());
        return failedBefore && lag.compareTo(WORTH_TELLING) >= 0
                ? Optional.of(lag)
                : Optional.empty();
    }

    /** Looks after the clock from here on, until the replica has ended. Returns at once. */
    void keep() {
        if (replica.manifest().spec().guestAgent() && kept.compareAndSet(false, true)) {
            Thread.ofVirtual().name("clock-" + replica.right().vm()).start(this::run);
        }
    }

    private void run() {
        var pause = LOOK;
        var rest = REST;
        while (Waiting.millis(pause.toMillis()) && !replica.isReleased() && !replica.isEnded()) {
            pause = LOOK;
            if (!replica.leadsGuest()) {
                followed();
            } else if (isDue()) {
                rest = set() ? REST : longer(rest);
                pause = rest;
            }
        }
    }

    /**
     * The clock is that of the guest on another server, until this one takes over. That server
     * makes up for the pauses.
     */
    synchronized void followed() {
        unknown = true;
        behindNanos = 0;
    }

    private synchronized boolean isDue() {
        return stoppedAt == 0 && (unknown || behindNanos > MOST_BEHIND.toNanos());
    }

    private static Duration longer(Duration pause) {
        var twice = pause.multipliedBy(2);
        return twice.compareTo(LONGEST_PAUSE) < 0 ? twice : LONGEST_PAUSE;
    }

    private boolean set() {
        long before = behindNow();
        try (var agent = GuestAgent.meet(replica.files().agent())) {
            if (agent.isFrozen()) {
                if (replica.isQuiet()) {
                    return true;
                }
                // Whoever froze it has died, or the guest has moved here meanwhile.
                agent.thaw();
                log.warn("{}: thawed file systems that had been left frozen", replica.right());
            }
            if (isWrong(replica.manifest().spec().system(), agent.time(), Instant.now())) {
                agent.setTime(Instant.now());
            }
            corrected(before);
            failedBefore = false;
            return true;
        } catch (IOException e) {
            log.atLevel(failedBefore ? Level.DEBUG : Level.INFO)
                    .log(
                            "{}: the guest clock may be behind because the guest agent did not set it: {}",
                            replica.right(),
                            e.getMessage());
            failedBefore = true;
            return false;
        }
    }

    /**
     * A guest that is ahead knows the time from somewhere else, unless it is Windows and has read
     * its hardware clock in the wrong time zone.
     */
    static boolean isWrong(GuestSystem system, Instant guest, Instant now) {
        return guest.isBefore(now)
                || (system == GuestSystem.WINDOWS && guest.isAfter(now.plus(FAR_AHEAD)));
    }

    private synchronized long behindNow() {
        return behindNanos;
    }

    /** What the clock lost meanwhile counts for the next time. A reset may have cleared it all. */
    private synchronized void corrected(long before) {
        behindNanos = Math.max(0, behindNanos - before);
        unknown = false;
    }
}
