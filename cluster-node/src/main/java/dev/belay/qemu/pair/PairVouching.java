package dev.belay.qemu.pair;

import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets the two replicas of a lockstep VM keep running without a lease, the cluster's short-lived
 * permission to run VMs. A watchdog normally pauses a replica when the lease expires. Each replica
 * <em>vouches</em> for its peer by confirming that lockstep is intact, which extends the peer's
 * watchdog deadline (safety rule 14). Vouching starts only after the cluster has committed the
 * pair's lockstep state.
 */
public final class PairVouching {
    private static final Logger log = LoggerFactory.getLogger(PairVouching.class);

    /** QEMU must answer within this time, or it is treated as hung. */
    private static final Duration QMP_TIMEOUT = Duration.ofMillis(500);

    private final PairMember member;
    private final PairMonitor monitor;
    private final PacketFilter packetFilter;
    private final AtomicBoolean recordingCommit = new AtomicBoolean();

    /** The latest deadline that the peer has vouched for, on CLOCK_BOOTTIME. */
    private volatile long vouchedUntil = Long.MIN_VALUE;

    PairVouching(PairMember member, PairMonitor monitor, PacketFilter packetFilter) {
        this.member = member;
        this.monitor = monitor;
        this.packetFilter = packetFilter;
    }

    /**
     * Claims the task of calling {@link #recordCommit}. Returns false if the call is not needed or
     * another caller has claimed it. After a successful claim, always call {@link
     * #endRecordingCommit}.
     */
    public boolean tryBeginRecordingCommit(ReplicaId peer) {
        return member.state().isLockstep()
                && member.state().peer().equals(peer)
                && !member.state().lockstepCommitted()
                && recordingCommit.compareAndSet(false, true);
    }

    /**
     * Records on disk that the cluster has committed this pair's lockstep state. This method
     * blocks.
     */
    public void recordCommit() throws IOException {
        member.runUnlessLeavingPair(() -> {
            if (member.state().isLockstep() && !member.state().lockstepCommitted()) {
                member.setState(member.state().withLockstepCommitted());
            }
        });
    }

    public void endRecordingCommit() {
        recordingCommit.set(false);
    }

    /**
     * Returns whether lockstep is intact and committed, and the local replica could currently
     * continue without its peer.
     */
    public boolean canVouchFor(ReplicaId peer) {
        var state = member.state();
        return state.isLockstep()
                && state.lockstepCommitted()
                && state.peer().equals(peer)
                && monitor.isLockstepObserved()
                && member.peerLossHandler().isPeerHealthy()
                && !monitor.isHung()
                && !member.replica().watchdogs().isPaused()
                && member.replica().isRunning();
    }

    public void onVouchedByPeer(ReplicaId peer, long deadline) {
        member.peerLossHandler()
                .runLocked(() -> {
                    if (canVouchFor(peer)) {
                        vouchedUntil = Math.max(vouchedUntil, deadline);
                        member.replica().watchdogs().extendDeadline(deadline);
                        packetFilter.allowOutputAsync(member.replica().taps(), deadline);
                    }
                });
    }

    /**
     * Keeps the replica running while the node process restarts, by extending the watchdog deadline
     * beyond the time that the peer has vouched for. This method blocks.
     *
     * <p>This is safe because the cluster never takes lease expiry as proof that a lockstep replica
     * has terminated (safety rules 14, 22). The extension must be shorter than the time for which
     * the cluster waits until every deadline extended by vouching has passed. Lease expiry blocks
     * the guest's network output regardless (safety rule 10).
     */
    public void keepAliveForRestart(Duration extension) throws IOException {
        var qmp = member.replica().qmp();
        if (qmp == null) {
            return;
        }
        // Recheck the connections to the peer. If the local QEMU and this process were both paused,
        // the peer may have continued alone in the meantime.
        try {
            monitor.recheckConnections(qmp, QMP_TIMEOUT);
        } catch (QmpException _) {
            // A secondary answers only out of band while it loads a large checkpoint.
            Await.result(
                    qmp.executeOutOfBand(
                            "query-yank", QmpClient.arguments(), QMP_TIMEOUT.dividedBy(2)));
        }
        member.runUnlessLeavingPair(() -> {
            long vouchedDeadline = vouchedUntil;
            if (!canVouchFor(member.state().peer()) || vouchedDeadline < BootClock.nanos()) {
                return;
            }
            var newState =
                    member.state().withKeepAliveDeadline(vouchedDeadline + extension.toNanos());
            member.setState(newState);
            var extended =
                    member.replica()
                            .watchdogs()
                            .extendDeadlineAndWait(newState.keepAliveDeadline());
            log.info(
                    "{} is {} during the node restart",
                    member.replica().replicaId(),
                    extended ? "kept running" : "not kept running by its watchdog");
        });
    }
}
