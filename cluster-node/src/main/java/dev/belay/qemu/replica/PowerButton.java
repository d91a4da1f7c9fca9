package dev.belay.qemu.replica;

import dev.belay.os.TimeMark;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Asks a guest to switch itself off, again and again until it has: one that still boots is deaf,
 * and so is one whose services do not listen yet. A guest that does not heed its button at once is
 * asked by its guest agent, too.
 */
public final class PowerButton {
    private static final Logger log = LoggerFactory.getLogger(PowerButton.class);
    private static final Duration AGAIN = Duration.ofSeconds(5);

    /** Whoever stands still for so long, for a copy that was lost say, does not go on by itself. */
    private static final Duration STANDS = Duration.ofSeconds(30);

    private final Replica replica;
    private final AtomicBoolean asksAgent = new AtomicBoolean();

    /** Guarded by this. */
    private Optional<TimeMark> end = Optional.empty();

    PowerButton(Replica replica) {
        this.replica = replica;
    }

    /** Whoever presses it gives up then, if not earlier. Returns at once. */
    public synchronized void within(Duration limit) {
        if (end.isEmpty() || limit.compareTo(left()) < 0) {
            end = Optional.of(TimeMark.after(limit));
        }
    }

    private synchronized Duration left() {
        return end.orElseThrow().remaining();
    }

    /**
     * Returns when the guest is off, or the time is over. Blocks.
     *
     * @return why it has to be killed, if it has; for people
     */
    public Optional<String> press(Duration limit) {
        var begun = TimeMark.now();
        within(limit);
        var ran = begun;
        boolean stands = false;
        for (var left = left(); left.isPositive() && !stands; left = left()) {
            replica.powerDown();
            if (replica.awaitEnd(left.compareTo(AGAIN) < 0 ? left : AGAIN)) {
                return Optional.empty();
            }
            var status = replica.guestStatus().orElse("");
            if (status.equals(StandStill.SWITCHED_OFF)) {
                // One in lockstep leaves its QEMU standing for whoever decides about both.
                return Optional.empty();
            }
            askAgent();
            ran = status.equals("running") ? TimeMark.now() : ran;
            stands = ran.isOlderThan(STANDS);
        }
        return Optional.of(
                "killed after %d s: the guest %s"
                        .formatted(
                                begun.elapsed().plusMillis(500).toSeconds(),
                                stands ? "was paused" : "did not shut down"));
    }

    /** Returns at once: an agent that does not answer must not make the guest's time longer. */
    private void askAgent() {
        if (replica.manifest().spec().guestAgent()
                && replica.leadsGuest()
                && asksAgent.compareAndSet(false, true)) {
            Thread.ofVirtual().name("shut-down-" + replica.right().vm()).start(this::talkToAgent);
        }
    }

    private void talkToAgent() {
        try (var agent = GuestAgent.meet(replica.files().agent())) {
            agent.shutDown();
        } catch (IOException e) {
            log.debug(
                    "{}: the guest agent did not acknowledge the shutdown: {}",
                    replica.right(),
                    e.getMessage());
        } finally {
            asksAgent.set(false);
        }
    }
}
