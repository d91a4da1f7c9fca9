package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Polls a lockstep primary's relay, and ends the pair if the relay fails or hangs. */
final class RelayMonitor {
    private static final long POLL_MILLIS = 200;

    /** One timeout is not enough, because the whole server may have stalled. */
    private static final int MAX_TIMEOUTS = 3;

    private final PairMember member;
    private final Duration timeout;
    private final AtomicInteger timeouts = new AtomicInteger();
    private CompletableFuture<?> timerRestart = CompletableFuture.completedFuture(true);

    RelayMonitor(PairMember member, Duration hangTimeout) {
        this.member = member;
        this.timeout = hangTimeout.dividedBy(MAX_TIMEOUTS);
    }

    /** Blocks until the pair ends. */
    void run() {
        do {
            if (member.state().stage() == PairState.Stage.LOCKSTEP_PRIMARY) {
                poll();
                restartTimerIfOverdue();
            }
        } while (Await.sleepMillis(POLL_MILLIS)
                && member.replica().isConsideredRunning()
                && member.peerLossHandler().isPaired());
    }

    /** Also ends a pair that Belay 0.3.0 has set up, because it has no relay. Thread-safe. */
    void poll() {
        try {
            var status = member.relay().status(timeout);
            timeouts.set(0);
            member.checkpoints().onRelayStatus(status, System.nanoTime());
            status.failure().ifPresent(member.peerLossHandler()::onPeerLost);
        } catch (ClosedChannelException _) {
            if (timeouts.incrementAndGet() >= MAX_TIMEOUTS) {
                member.peerLossHandler().onPeerLost("the lockstep relay is not responding");
            }
        } catch (IOException _) {
            member.peerLossHandler().onPeerLost("the lockstep relay is not running");
        }
    }

    /**
     * QEMU requests checkpoints by the wall clock, and stops if that clock jumps back. Setting the
     * delay again restarts its timer.
     */
    private void restartTimerIfOverdue() {
        var client = member.replica().qmp();
        if (client != null
                && timerRestart.isDone()
                && member.checkpoints().isOverdue(System.nanoTime())) {
            timerRestart =
                    client.execute(
                                    "migrate-set-parameters",
                                    LockstepSync.requestDelay(),
                                    PairQmp.DEFAULT_TIMEOUT)
                            .toCompletableFuture();
        }
    }
}
