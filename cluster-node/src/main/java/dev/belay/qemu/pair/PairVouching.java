package dev.belay.qemu.pair;

import dev.belay.model.RunRight;
import dev.belay.os.BootClock;
import dev.belay.os.Await;
import dev.belay.qemu.network.PacketFilter;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two halves in lockstep live by each other's word, too: this one vouches for the other, and is
 * extended when that one vouches for it (safety.md 14).
 */
public final class PairVouching {
    private static final Logger log = LoggerFactory.getLogger(PairVouching.class);

    /** QEMU must answer within this time, or it is treated as hung. */
    private static final Duration QMP_TIMEOUT = Duration.ofMillis(500);

    private final PairMember member;
    private final PairMonitor monitor;
    private final PacketFilter packetFilter;
    private final AtomicBoolean recordingCommit = new AtomicBoolean();

    /** Until when this half may live by its partner's word, on CLOCK_BOOTTIME. */
    private volatile long vouchedUntil = Long.MIN_VALUE;

    PairVouching(PairMember member, PairMonitor monitor, PacketFilter packetFilter) {
        this.member = member;
        this.monitor = monitor;
        this.packetFilter = packetFilter;
    }

    /** Whether it has to be noted that the journal says so, and nobody is about to do that. */
    public boolean tryBeginRecordingCommit(RunRight peer) {
        return member.state().isLockstep()
                && member.state().peer().equals(peer)
                && !member.state().lockstepCommitted()
                && recordingCommit.compareAndSet(false, true);
    }

    /** Notes on the disk that the journal says that the two are in lockstep. Blocks. */
    public void recordCommit() throws IOException {
        member.runUnlessLeaving(() -> {
            if (member.state().isLockstep() && !member.state().lockstepCommitted()) {
                member.setState(member.state().withLockstepCommitted());
            }
        });
    }

    public void endRecordingCommit() {
        recordingCommit.set(false);
    }

    /**
     * Whether the two run in lockstep for all that is known here, by the journal's word, too, and
     * this half could take over or go on now.
     */
    public boolean canVouchFor(RunRight peer) {
        var state = member.state();
        return state.isLockstep()
                && state.lockstepCommitted()
                && state.peer().equals(peer)
                && monitor.isLockstepObserved()
                && member.peerLoss().isTrusted()
                && !monitor.isHung()
                && !member.replica().watchdogs().isPaused()
                && member.replica().isRunning();
    }

    public void onVouchedByPeer(RunRight peer, long deadline) {
        member.peerLoss()
                .runLocked(() -> {
                    if (canVouchFor(peer)) {
                        vouchedUntil = Math.max(vouchedUntil, deadline);
                        member.replica().watchdogs().extend(deadline);
                        packetFilter.openAsync(member.replica().taps(), deadline);
                    }
                });
    }

    /**
     * Lives without a word of this process, which is about to end, so much longer than by its
     * partner's last word. No proof by lease is given of one of two in lockstep (safety.md 14), so
     * its leash may be as long as it wants (22), if whoever waits until nobody lives by a word
     * waits longer. Its output closes when its lease is over, as ever (10). Blocks.
     */
    public void keepAliveForRestart(Duration extension) throws IOException {
        var client = member.replica().qmp();
        if (client == null) {
            return;
        }
        // It may have stood still, with this process, while the other one was let go.
        monitor.onStatusReply(false, Await.result(client.execute("query-chardev", QMP_TIMEOUT)));
        member.runUnlessLeaving(() -> {
            long vouchedDeadline = vouchedUntil;
            if (!canVouchFor(member.state().peer()) || vouchedDeadline < BootClock.nanos()) {
                return;
            }
            var newState = member.state().withKeepAliveDeadline(vouchedDeadline + extension.toNanos());
            member.setState(newState);
            packetFilter.cancelCloseAtExit(member.replica().taps());
            var extended = member.replica().watchdogs().extendAndWait(newState.keepAliveDeadline());
            log.info(
                    "{} is {} during the node restart",
                    member.replica().runRight(),
                    extended ? "kept running" : "not kept running by its watchdog");
        });
    }
}
