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
    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(5);

    /** Whoever stands still for so long, for a copy that was lost say, does not go on by itself. */
    private static final Duration MAX_PAUSE = Duration.ofSeconds(30);

    private final Replica replica;
    private final AtomicBoolean agentRequestPending = new AtomicBoolean();

    /** Guarded by this. */
    private Optional<TimeMark> deadline = Optional.empty();

    PowerButton(Replica replica) {
        this.replica = replica;
    }

    /** Whoever presses it gives up then, if not earlier. Returns at once. */
    public synchronized void shortenTimeout(Duration timeout) {
        if (deadline.isEmpty() || timeout.compareTo(remainingTime()) < 0) {
            deadline = Optional.of(TimeMark.after(timeout));
        }
    }

    private synchronized Duration remainingTime() {
        return deadline.orElseThrow().remaining();
    }

    /**
     * Returns when the guest is off, or the time is over. Blocks.
     *
     * @return why it has to be killed, if it has; for people
     */
    public Optional<String> pressUntilPoweredOff(Duration timeout) {
        var startNanos = TimeMark.now();
        shortenTimeout(timeout);
        var lastRunningNanos = startNanos;
        boolean isPausedTooLong = false;
        for (var remaining = remainingTime(); remaining.isPositive() && !isPausedTooLong; remaining = remainingTime()) {
            replica.requestPowerOff();
            if (replica.awaitExit(remaining.compareTo(RETRY_INTERVAL) < 0 ? remaining : RETRY_INTERVAL)) {
                return Optional.empty();
            }
            var status = replica.guestStatus().orElse("");
            if (status.equals(GuestStopMonitor.STATUS_SHUTDOWN)) {
                // One in lockstep leaves its QEMU standing for whoever decides about both.
                return Optional.empty();
            }
            requestAgentShutdownAsync();
            lastRunningNanos = status.equals("running") ? TimeMark.now() : lastRunningNanos;
            isPausedTooLong = lastRunningNanos.isOlderThan(MAX_PAUSE);
        }
        return Optional.of(
                "killed after %d s: the guest %s"
                        .formatted(
                                startNanos.elapsed().plusMillis(500).toSeconds(),
                                isPausedTooLong ? "was paused" : "did not shut down"));
    }

    /** Returns at once: an agent that does not answer must not make the guest's time longer. */
    private void requestAgentShutdownAsync() {
        if (replica.manifest().spec().guestAgent()
                && replica.hasActiveGuest()
                && agentRequestPending.compareAndSet(false, true)) {
            Thread.ofVirtual().name("shut-down-" + replica.runRight().vm()).start(this::requestAgentShutdown);
        }
    }

    private void requestAgentShutdown() {
        try (var agent = GuestAgent.connect(replica.files().agentSocket())) {
            agent.shutDown();
        } catch (IOException e) {
            log.debug(
                    "{}: the guest agent did not acknowledge the shutdown: {}",
                    replica.runRight(),
                    e.getMessage());
        } finally {
            agentRequestPending.set(false);
        }
    }
}
