package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replication.PairState;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks whether a {@link PairMember} has lost its peer, and reports the first sign of a loss. The
 * peer is the VM's replica on the other server.
 *
 * <p>In lockstep, a primary that loses its peer has its network output blocked. A secondary that
 * loses its peer prepares to take over. Losses are ignored once the member is leaving the pair.
 */
public final class PeerLossHandler {
    private static final Logger log = LoggerFactory.getLogger(PeerLossHandler.class);

    /** A healthy disk or QEMU responds much faster, even when busy. */
    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(250);

    /** Together, the probes must take longer than it takes the peer to report its own loss. */
    private static final int MAX_PROBES = 6;

    private final PairMember member;
    private final DiskCopyFiles diskCopies;
    private final PacketFilter packetFilter;
    private final Consumer<ReplicaEvent> listener;

    /** Guarded by {@code this}, like the fields below. */
    private boolean leavingPair;

    /**
     * Once this flag or {@link #outputBlocked} is set, the member no longer confirms to its peer
     * that lockstep is intact (see {@link PairVouching}).
     */
    private boolean peerLost;

    /**
     * The reason why the current sync must fail. A loss during the sync is recorded here instead of
     * being reported as an event.
     */
    private @Nullable String syncFailure;

    private boolean outputBlocked;

    private volatile boolean isQemuExiting;
    private volatile boolean hasMirrorDiskFailed;

    PeerLossHandler(
            PairMember member,
            DiskCopyFiles diskCopies,
            PacketFilter packetFilter,
            Consumer<ReplicaEvent> listener) {
        this.member = member;
        this.diskCopies = diskCopies;
        this.packetFilter = packetFilter;
        this.listener = listener;
    }

    synchronized boolean isPeerLost() {
        return peerLost;
    }

    synchronized boolean isLeavingPair() {
        return leavingPair;
    }

    synchronized boolean isPaired() {
        return !leavingPair && !peerLost;
    }

    /** Returns whether the pair is intact and the peer has never been reported as unresponsive. */
    public synchronized boolean isPeerHealthy() {
        return isPaired() && !outputBlocked;
    }

    /** Runs the action atomically with respect to leaving the pair and losing the peer. */
    synchronized void runLocked(Runnable action) {
        action.run();
    }

    /**
     * Marks the member as leaving, and runs the action before other threads can observe that
     * change.
     */
    synchronized void leavePair(Runnable action) {
        leavingPair = true;
        action.run();
    }

    /** Marks the member as leaving, unless it has begun to handle a loss. */
    synchronized void leaveIntactPair() {
        if (peerLost || outputBlocked) {
            throw new HypervisorException("it has lost contact with the primary", true);
        }
        leavingPair = true;
    }

    /** Takes on the loss that the previous member for the same peer has seen, if any. */
    public void inheritLoss(PeerLossHandler previous) {
        if (previous.hasSeenLoss()) {
            boolean wasSilent = previous.wasPeerSilent();
            synchronized (this) {
                outputBlocked |= wasSilent;
            }
            onPeerLost("contact was lost during a change of roles");
        }
    }

    /** Returns whether the peer's heartbeats have stopped at any time. */
    public synchronized boolean wasPeerSilent() {
        return outputBlocked;
    }

    private synchronized boolean hasSeenLoss() {
        return peerLost || outputBlocked;
    }

    /** Discards an earlier loss, which is irrelevant once the guest runs on the peer's disks. */
    synchronized void clearLoss() {
        peerLost = false;
    }

    public synchronized void throwIfSyncFailed() {
        if (syncFailure != null) {
            throw new HypervisorException(syncFailure, true);
        }
    }

    /**
     * Handles an I/O error by aborting any sync in progress. Returns true if the peer is lost or a
     * sync has failed. In those cases the error needs no further handling: the pair will be
     * dissolved, and the guest will then retry its write.
     */
    synchronized boolean tryHandleIoErrorByUnpairing() {
        if (!member.state().hasCompletedSync() && syncFailure == null) {
            syncFailure = "its local disk failed";
        }
        return peerLost || syncFailure != null;
    }

    /** Blocks output until the pair is dissolved, and prepares a secondary to take over. */
    public void onPeerUnresponsive() {
        synchronized (this) {
            if (leavingPair || outputBlocked) {
                return;
            }
            outputBlocked = true;
            packetFilter.mute(member.replica().taps());
            writePeerLostMarker();
        }
        prepareTakeoverAsync();
    }

    /**
     * Reports any loss recorded by the previous node process. The peer may have taken over in the
     * meantime, so output stays blocked until the cluster decides which replica continues (safety
     * rule 23).
     */
    void restoreFromMarker() {
        if (member.state().stage() == PairState.Stage.LOCKSTEP_PRIMARY
                && Files.exists(peerLostMarker())) {
            onPeerLost("contact was lost before the node restarted");
        } else if (member.state().stage() == PairState.Stage.MIRRORED
                && Files.exists(mirrorFailedMarker())) {
            onPeerDiskFailed("its disk failed before the node restarted");
        }
    }

    /**
     * The peer may now lack cached writes, which a later flush would not reveal. A mirror may be
     * kept nevertheless (safety rule 47), but only a restart may use it.
     */
    void onPeerDiskFailed(String reason) {
        if (member.state().stage() == PairState.Stage.MIRRORED && !isLeavingPair()) {
            hasMirrorDiskFailed = true;
            writeMarker(mirrorFailedMarker());
        }
        onPeerLost(reason);
    }

    void requireSoundMirror() {
        if (hasMirrorDiskFailed) {
            throw new HypervisorException("the mirror's disk has failed a write or flush", false);
        }
    }

    private void writePeerLostMarker() {
        if (member.state().stage() == PairState.Stage.LOCKSTEP_PRIMARY) {
            writeMarker(peerLostMarker());
        }
    }

    /** A marker needs no fsync, because QEMU would not survive a machine crash either. */
    private void writeMarker(Path marker) {
        try {
            Files.write(marker, new byte[0]);
        } catch (IOException e) {
            log.warn(
                    "{}: could not record the loss of its peer, so a node restart will lose this state",
                    member.replica().replicaId(),
                    e);
        }
    }

    private Path mirrorFailedMarker() {
        return member.replica().files().mirrorFailedMarker(member.state().peer().epoch());
    }

    private Path peerLostMarker() {
        return member.replica().files().peerLostMarker(member.state().peer().epoch());
    }

    /**
     * Treats a lockstep peer as lost, because it may have continued alone while this replica was
     * paused. Output stays blocked until the cluster decides which replica continues.
     */
    public void onResumeAfterLeaseExpiry() {
        if (member.state().isLockstep()) {
            onPeerLost("the VM was paused because the local server's lease had expired");
        }
    }

    /** Reports the first loss of the peer, after blocking the output of a lockstep primary. */
    void onPeerLost(String reason) {
        var replica = member.replica();
        PairState state;
        boolean wasSilent;
        synchronized (this) {
            state = member.state();
            if (!state.hasCompletedSync()) {
                syncFailure = "the servers lost contact: " + reason;
            }
            if (leavingPair || peerLost || !state.hasCompletedSync()) {
                return;
            }
            peerLost = true;
            wasSilent = outputBlocked;
            // A secondary's output is blocked from the start.
            if (state.isLockstep() && !state.isSecondary()) {
                packetFilter.mute(replica.taps());
                writePeerLostMarker();
            }
        }
        // After missed heartbeats, the claim must wait for the quorum (safety rule 7), and
        // PairHeartbeats makes it. Otherwise report first, because clients are waiting.
        if (!wasSilent) {
            report(new ReplicaEvent.PeerLost(replica.replicaId(), state.peer(), reason), state);
        }
        prepareTakeoverAsync();
        log.warn("{} lost contact with {}: {}", replica.replicaId(), state.peer(), reason);
    }

    private void report(ReplicaEvent.PeerLost event, PairState state) {
        if (state.isLockstep()) {
            Thread.ofVirtual()
                    .name("lost-" + event.replicaId().vm())
                    .start(() -> reportAfterProbing(event));
        } else {
            listener.accept(event);
        }
    }

    /** A QEMU that was told to exit still answers commands while it closes its connections. */
    void onQemuExiting() {
        isQemuExiting = true;
    }

    /**
     * Briefly delays the report while this replica seems to be the one that failed, which looks
     * like a lost peer too. The replica whose report is committed first continues alone (safety
     * rule 7), so the guest would restart if the broken one won.
     */
    private void reportAfterProbing(ReplicaEvent event) {
        int attempts = 0;
        while (!isLeavingPair() && !isAbleToContinue() && ++attempts < MAX_PROBES) {
            boolean _ = Await.sleepMillis(PROBE_TIMEOUT.toMillis());
        }
        if (!isLeavingPair() && !isQemuExiting && member.replica().isRunning()) {
            listener.accept(event);
        }
    }

    private boolean isAbleToContinue() {
        if (member.state().isSecondary()) {
            return !member.isDiskInWritePath() || diskCopies.canWrite(PROBE_TIMEOUT);
        }
        try {
            Await.result(
                    member.qmp()
                            .client()
                            .executeOutOfBand("query-yank", QmpClient.arguments(), PROBE_TIMEOUT));
            return true;
        } catch (QmpException _) {
            return false;
        }
    }

    /** Preparing a takeover is safe even if the cluster then selects the primary to continue. */
    private void prepareTakeoverAsync() {
        var state = member.state();
        if (state.isLockstep() && state.isSecondary()) {
            Thread.ofVirtual()
                    .name("take-over-" + member.replica().replicaId().vm())
                    .start(this::prepareTakeover);
        }
    }

    private void prepareTakeover() {
        try {
            member.takeover().prepare();
        } catch (IOException | RuntimeException e) {
            log.info(
                    "{} could not prepare its takeover; will retry if selected",
                    member.replica().replicaId(),
                    e);
        }
    }
}
