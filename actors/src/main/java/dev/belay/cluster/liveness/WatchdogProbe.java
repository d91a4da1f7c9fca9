package dev.belay.cluster.liveness;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Distinguishes a hung node process from a dead server, by probing the server's watchdogs while a
 * reply from the node process is overdue. It needs its own thread, because its timeouts would
 * otherwise delay the detection of a dead server.
 */
final class WatchdogProbe {
    private static final int INTERVAL_MILLIS = 100;
    private static final int TIMEOUT_MILLIS = 250;

    /** Outlasts a few lost probes, but ends about as soon as missing heartbeats are noticed. */
    private static final Duration RESPONSE_VALIDITY = Duration.ofSeconds(1);

    /** The time between two replies of the node process. */
    private static final class ReplyGap {
        final TimeMark startedAt = TimeMark.now();
        volatile TimeMark watchdogResponseExpiry = startedAt;
    }

    private final InetSocketAddress address;
    private final Duration overdueAfter;
    private volatile ReplyGap currentGap = new ReplyGap();
    private boolean isResting;

    WatchdogProbe(InetSocketAddress address, Duration overdueAfter) {
        this.address = address;
        this.overdueAfter = overdueAfter;
    }

    /**
     * Discards earlier watchdog responses, so that they do not count when a later reply is overdue.
     */
    void onNodeReplied() {
        currentGap = new ReplyGap();
    }

    /**
     * Returns {@code RESPONDED} if a watchdog has just responded, and otherwise {@code
     * NO_RESPONSE}.
     */
    ConnectResult result() {
        return currentGap.watchdogResponseExpiry.hasPassed()
                ? ConnectResult.NO_RESPONSE
                : ConnectResult.RESPONDED;
    }

    /** Lets the thread sleep while the node process is not being probed. */
    synchronized void setResting(boolean resting) {
        isResting = resting;
        notifyAll();
    }

    private synchronized boolean awaitWork() {
        try {
            while (isResting) {
                wait();
            }
            return true;
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    void run(BooleanSupplier shouldStop) {
        while (Await.sleepMillis(INTERVAL_MILLIS) && awaitWork() && !shouldStop.getAsBoolean()) {
            var gap = currentGap;
            if (gap.startedAt.isOlderThan(overdueAfter) && watchdogResponds()) {
                gap.watchdogResponseExpiry = TimeMark.after(RESPONSE_VALIDITY);
            }
        }
    }

    /**
     * Waits for a watchdog to close the connection. Connecting is not enough, because the kernel
     * completes connections even if all processes hang.
     */
    private boolean watchdogResponds() {
        try (var socket = new Socket()) {
            socket.connect(address, TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            return socket.getInputStream().read() < 0;
        } catch (IOException _) {
            return false;
        }
    }
}
