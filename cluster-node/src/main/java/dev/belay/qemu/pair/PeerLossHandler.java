package dev.belay.qemu.pair;

import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.network.PacketFilter;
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
 * Whether this half and the other one still have each other. The first sign that the other one is
 * gone closes this one's output and is told, and a secondary gets ready to take over. While the
 * pair is left, nothing of it is news.
 */
public final class PeerLossHandler {
    private static final Logger log = LoggerFactory.getLogger(PeerLossHandler.class);

    /** A disk that works is quicker by far, also a busy one. */
    private static final Duration WRITE_PROBE_TIMEOUT = Duration.ofMillis(250);

    /** Longer than it takes until a primary that is gone is known to be. */
    private static final int MAX_WRITE_PROBES = 6;

    private final PairMember member;
    private final DiskCopyFiles diskCopies;
    private final PacketFilter packetFilter;
    private final Consumer<ReplicaEvent> listener;

    /** The pair is being left. Guarded by this, like the fields below. */
    private boolean leaving;

    /**
     * The other half is gone. Whoever says so, or closed the output, vouches for nobody any more.
     */
    private boolean lost;

    /** Why a raise must not succeed any more: a loss before its end is not told. */
    private @Nullable String syncFailure;

    private boolean outputBlocked;

    PeerLossHandler(PairMember member, DiskCopyFiles diskCopies, PacketFilter packetFilter, Consumer<ReplicaEvent> listener) {
        this.member = member;
        this.diskCopies = diskCopies;
        this.packetFilter = packetFilter;
        this.listener = listener;
    }

    synchronized boolean isLost() {
        return lost;
    }

    synchronized boolean isLeaving() {
        return leaving;
    }

    /** Neither is the pair left, nor is the other half lost. */
    synchronized boolean isPaired() {
        return !leaving && !lost;
    }

    /** Together, and its output was not closed for a partner that is silent. */
    public synchronized boolean isTrusted() {
        return isPaired() && !outputBlocked;
    }

    /**
     * Does this now. Whoever leaves the pair meanwhile, or loses the other half, does so before or
     * after it.
     */
    synchronized void runLocked(Runnable action) {
        action.run();
    }

    /**
     * @param action done before anybody sees that the pair is left
     */
    synchronized void leave(Runnable action) {
        leaving = true;
        action.run();
    }

    /** The guest runs over the other half's disks from here on: an earlier loss is of no matter. */
    synchronized void clearLoss() {
        lost = false;
    }

    /** Fails when a raise cannot succeed any more. */
    public synchronized void throwIfSyncFailed() {
        if (syncFailure != null) {
            throw new HypervisorException(syncFailure, true);
        }
    }

    /**
     * Whether the other half is lost, or a raise breaks off now; its end lets the guest try again.
     */
    synchronized boolean tryAbsorbIoError() {
        if (!member.state().isJoined() && syncFailure == null) {
            syncFailure = "its local disk failed";
        }
        return lost || syncFailure != null;
    }

    /** The other server is not heard any more: closes the output until the pair is over. */
    public void onPeerUnresponsive() {
        synchronized (this) {
            if (leaving || outputBlocked) {
                return;
            }
            outputBlocked = true;
            packetFilter.mute(member.replica().taps());
            writePeerLostMarker();
        }
        prepareTakeoverAsync();
    }

    /**
     * The other half may have taken over since an earlier process of the node closed this one's
     * output. So the output stays closed, and it is asked anew who goes on (safety.md 23).
     */
    void restoreFromMarker() {
        if (member.state().stage() == PairState.Stage.LEADING && Files.exists(peerLostMarker())) {
            onPeerLost("contact was lost before the node restarted");
        }
    }

    /** The note is not synced: no QEMU outlives the machine. */
    private void writePeerLostMarker() {
        if (member.state().stage() != PairState.Stage.LEADING) {
            return;
        }
        try {
            Files.write(peerLostMarker(), new byte[0]);
        } catch (IOException e) {
            log.warn(
                    "{}: could not record that its output is blocked, so a node restart will lose this state",
                    member.replica().runRight(),
                    e);
        }
    }

    private Path peerLostMarker() {
        return member.replica().files().peerLostMarker(member.state().peer().epoch());
    }

    /**
     * This half stood still, and nobody here knows what the other one did meanwhile: mute, it asks
     * who goes on.
     */
    public void onResumeAfterLeaseExpiry() {
        if (member.state().isLockstep()) {
            onPeerLost("the VM was paused because the local server's lease had expired");
        }
    }

    /** Closes the output at the first sign that the other half is gone, and tells of it. */
    void onPeerLost(String reason) {
        var replica = member.replica();
        PairState state;
        synchronized (this) {
            state = member.state();
            if (!state.isJoined()) {
                syncFailure = "the servers lost contact: " + reason;
            }
            if (leaving || lost || !state.isJoined()) {
                return;
            }
            lost = true;
            // A secondary has been mute since it became one.
            if (state.isLockstep() && !state.isSecondary()) {
                packetFilter.mute(replica.taps());
                writePeerLostMarker();
            }
        }
        // First of all: clients wait for what comes of it.
        var event = new ReplicaEvent.PeerLost(replica.runRight(), state.peer(), reason);
        if (state.isLockstep() && state.isSecondary()) {
            Thread.ofVirtual()
                    .name("lost-" + replica.runRight().vm())
                    .start(() -> reportWhenDiskIsWritable(event));
        } else {
            listener.accept(event);
        }
        prepareTakeoverAsync();
        log.warn("{} lost contact with {}: {}", replica.runRight(), state.peer(), reason);
    }

    /**
     * A secondary that cannot write loses its primary, too. That one may be well: it says so itself
     * in a moment, and were it too late, the guest would have to start anew.
     */
    private void reportWhenDiskIsWritable(ReplicaEvent event) {
        int attempts = 0;
        while (!isLeaving()
                && member.isDiskInWritePath()
                && !diskCopies.canWrite(WRITE_PROBE_TIMEOUT)
                && ++attempts < MAX_WRITE_PROBES) {
            boolean _ = Await.sleepMillis(WRITE_PROBE_TIMEOUT.toMillis());
        }
        if (!isLeaving()) {
            listener.accept(event);
        }
    }

    /** Has a secondary get ready to take over: the journal need not have picked it for that. */
    private void prepareTakeoverAsync() {
        var state = member.state();
        if (state.isLockstep() && state.isSecondary()) {
            Thread.ofVirtual()
                    .name("take-over-" + member.replica().runRight().vm())
                    .start(this::prepareTakeover);
        }
    }

    private void prepareTakeover() {
        try {
            member.takeover().prepare();
        } catch (IOException | RuntimeException e) {
            log.info(
                    "{} could not prepare its takeover; will retry if selected",
                    member.replica().runRight(),
                    e);
        }
    }
}
