package dev.belay.qemu.replica;

import dev.belay.os.TimeMark;
import dev.belay.qemu.guest.GuestAgent;
import dev.belay.qemu.guest.GuestStopMonitor;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shuts a guest down by pressing its virtual power button. The press is repeated, because a guest
 * ignores the button until it has booted and started its services. If the first press has no
 * effect, this class also requests a shutdown through the guest agent.
 */
public final class PowerButton {
    private static final Logger log = LoggerFactory.getLogger(PowerButton.class);
    private static final Duration RETRY_INTERVAL = Duration.ofSeconds(5);

    /**
     * A guest that stays paused this long, for example after a disk failure, is unlikely to resume
     * by itself.
     */
    private static final Duration MAX_PAUSE = Duration.ofSeconds(30);

    private final Replica replica;
    private final AtomicBoolean agentRequestPending = new AtomicBoolean();

    /** Guarded by {@code this}. */
    private Optional<TimeMark> deadline = Optional.empty();

    PowerButton(Replica replica) {
        this.replica = replica;
    }

    /**
     * Makes any current or future call of {@link #pressUntilPoweredOff} give up no later than
     * {@code timeout} from now. This method does not block.
     */
    public synchronized void shortenTimeout(Duration timeout) {
        if (deadline.isEmpty() || timeout.compareTo(remainingTime()) < 0) {
            deadline = Optional.of(TimeMark.after(timeout));
        }
    }

    private synchronized Duration remainingTime() {
        return deadline.orElseThrow().remaining();
    }

    /**
     * Blocks until the guest has powered off or the timeout expires.
     *
     * @return a user-facing reason for killing the guest, or empty if it powered off
     */
    public Optional<String> pressUntilPoweredOff(Duration timeout) {
        var startTime = TimeMark.now();
        shortenTimeout(timeout);
        var lastSeenRunning = startTime;
        boolean isPausedTooLong = false;
        for (var remaining = remainingTime();
                remaining.isPositive() && !isPausedTooLong;
                remaining = remainingTime()) {
            replica.requestPowerOff();
            if (replica.awaitExit(
                    remaining.compareTo(RETRY_INTERVAL) < 0 ? remaining : RETRY_INTERVAL)) {
                return Optional.empty();
            }
            var runState = replica.guestRunState().orElse("");
            if (runState.equals(GuestStopMonitor.STATUS_SHUTDOWN)) {
                // The guest has powered off. Do not wait for QEMU to exit: in lockstep, QEMU keeps
                // running until the cluster terminates both replicas.
                return Optional.empty();
            }
            requestAgentShutdownAsync();
            lastSeenRunning = runState.equals("running") ? TimeMark.now() : lastSeenRunning;
            isPausedTooLong = lastSeenRunning.isOlderThan(MAX_PAUSE);
        }
        return Optional.of(
                "killed after %d s: the guest %s"
                        .formatted(
                                startTime.elapsed().plusMillis(500).toSeconds(),
                                isPausedTooLong ? "was paused" : "did not shut down"));
    }

    /** Runs in the background so that an unresponsive agent does not extend the timeout. */
    private void requestAgentShutdownAsync() {
        if (replica.spec().guestAgent()
                && replica.hasActiveGuest()
                && agentRequestPending.compareAndSet(false, true)) {
            Thread.ofVirtual()
                    .name("shut-down-" + replica.replicaId().vm())
                    .start(this::requestAgentShutdown);
        }
    }

    private void requestAgentShutdown() {
        try (var agent = GuestAgent.connect(replica.files().agentSocket())) {
            agent.shutDownGuest();
        } catch (IOException e) {
            log.debug(
                    "{}: the guest agent did not acknowledge the shutdown: {}",
                    replica.replicaId(),
                    e.getMessage());
        } finally {
            agentRequestPending.set(false);
        }
    }
}
