package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.PairPurpose;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.PairListener;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What QEMU says of this half, and whose fault an I/O error is: the pair's, or that of a disk on
 * this server.
 */
public final class PairEventHandler implements PairListener {
    private static final Logger log = LoggerFactory.getLogger(PairEventHandler.class);

    private final PairMember member;
    private final PeerLossHandler peerLoss;
    private final RewriterFlusher rewriterFlusher;

    /**
     * QEMU tells of a node's errors once in that time at most, and then only of the last one: of a
     * failed write between two reads nobody hears.
     */
    private static final Duration ERROR_THROTTLE_INTERVAL = Duration.ofSeconds(1);

    private static final Duration MIN_RETRY_INTERVAL = Duration.ofSeconds(10);

    /** Until then an error of the partner's disk may not be told; by System.nanoTime. */
    private volatile long throttledUntilNanos = System.nanoTime();

    private volatile long nextRetryNanos = System.nanoTime();
    private volatile boolean replicationStarting;
    private volatile boolean localDiskFailed;

    PairEventHandler(PairMember member, PeerLossHandler peerLoss) {
        this.member = member;
        this.peerLoss = peerLoss;
        this.rewriterFlusher = new RewriterFlusher(member.replica().taps());
    }

    /** The primary's guest is about to write to both disks. */
    public void onReplicationStarting() {
        replicationStarting = true;
    }

    /** The pair is left: what its own disk refused before lockstep does not count any more. */
    void onLeave() {
        localDiskFailed &= member.state().isLockstep();
    }

    @Override
    public void onEvent(String name, JsonNode data) {
        switch (name) {
            case "COLO_EXIT" -> {
                if (data.path("reason").asText().equals("error")) {
                    peerLoss.onPeerLost("the checkpoint stream was interrupted");
                }
            }
            case "QUORUM_REPORT_BAD" -> onQuorumChildError(data);
            case "STOP", "RESUME" -> {
                if (name.equals("RESUME")) {
                    rewriterFlusher.flush();
                }
                if (member.state().stage() == PairState.Stage.LEADING) {
                    member.checkpoints().onEvent(name, System.nanoTime());
                }
            }
            default -> {
                // The replica hears the rest.
            }
        }
    }

    private void onQuorumChildError(JsonNode data) {
        var state = member.state();
        var node = data.path("node-name").asText();
        var isRead = data.path("type").asText().equals("read");
        if (node.startsWith("own")) {
            if (isRead) {
                log.warn(
                        "{}: disk read error ({} sectors starting at {})",
                        member.replica().runRight(),
                        data.path("sectors-count"),
                        data.path("sector-num"));
            }
            // In lockstep it can be read nowhere else.
            localDiskFailed |= !isRead || state.address().purpose() == PairPurpose.LOCKSTEP;
        } else if (node.endsWith("." + state.peer().epoch())) {
            throttledUntilNanos = System.nanoTime() + ERROR_THROTTLE_INTERVAL.toNanos();
            if (isRead) {
                return;
            }
            var reason = data.path("error").asText("no reason given");
            peerLoss.onPeerLost("a write to its disk failed (" + reason + ")");
        }
    }

    /**
     * The guest is tried again: whichever disk fails says so then, to this process, too; and the
     * end of a raise that an earlier one began does so anyway.
     */
    @Override
    public boolean tryHandleMissedIoError() {
        var stage = member.state().stage();
        if (stage == PairState.Stage.MIRRORED || isBorrowing()) {
            Thread.ofVirtual()
                    .name("try-" + member.replica().runRight().vm())
                    .start(() -> member.qmp().tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT));
            return true;
        }
        return stage == PairState.Stage.RAISING || tryHandleIoError();
    }

    /** The primary's writes fail when either disk does; which one was told a moment before. */
    @Override
    public boolean tryHandleIoError() {
        var state = member.state();
        if (state.isSecondary()) {
            return false;
        }
        if (isBorrowing()) {
            peerLoss.onPeerLost("a write to its disks failed");
            return true;
        }
        boolean writesToBoth = replicationStarting || state.isJoined();
        if (!peerLoss.isLeaving() && !(writesToBoth && state.address().purpose() == PairPurpose.LOCKSTEP)) {
            return peerLoss.tryAbsorbIoError() || tryRetryAfterThrottle();
        }
        if (localDiskFailed || !writesToBoth) {
            return false;
        }
        peerLoss.onPeerLost("a write did not reach both disk copies");
        return true;
    }

    /**
     * Whether the partner's disk may have refused the write, and QEMU does not say so yet, or never
     * will. Then the guest tries it again when QEMU tells everything once more; but not over and
     * over, as the fault may be this server's all the same.
     */
    private boolean tryRetryAfterThrottle() {
        long now = System.nanoTime();
        long remainingNanos = throttledUntilNanos - now;
        if (member.state().stage() != PairState.Stage.MIRRORED || remainingNanos <= 0 || now - nextRetryNanos < 0) {
            return false;
        }
        nextRetryNanos = now + MIN_RETRY_INTERVAL.toNanos();
        Thread.ofVirtual()
                .name("try-" + member.replica().runRight().vm())
                .start(() -> {
                    if (Await.sleepMillis(Duration.ofNanos(remainingNanos).toMillis() + 1)) {
                        member.qmp().tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                    }
                });
        return true;
    }

    @Override
    public boolean isInLockstep() {
        return member.state().isLockstep();
    }

    @Override
    public boolean isPrimary() {
        return !member.state().isSecondary();
    }

    @Override
    public boolean isBorrowing() {
        return member.isBorrowing();
    }

    @Override
    public boolean canResumeGuest() {
        return member.state().stage() == PairState.Stage.MIRRORED && peerLoss.isPaired();
    }

    @Override
    public void awaitClosed() {
        member.takeover().close();
    }
}
