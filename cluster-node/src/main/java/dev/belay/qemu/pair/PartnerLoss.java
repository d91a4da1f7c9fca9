package dev.belay.qemu.pair;

import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.network.Gate;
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
public final class PartnerLoss {
    private static final Logger log = LoggerFactory.getLogger(PartnerLoss.class);

    /** A disk that works is quicker by far, also a busy one. */
    private static final Duration WRITTEN_WITHIN = Duration.ofMillis(250);

    /** Longer than it takes until a primary that is gone is known to be. */
    private static final int WRITTEN_LOOKS = 6;

    private final PairHalf half;
    private final LegFiles legs;
    private final Gate gate;
    private final Consumer<ReplicaEvent> tell;

    /** The pair is being left. Guarded by this, like the fields below. */
    private boolean leaving;

    /**
     * The other half is gone. Whoever says so, or closed the output, vouches for nobody any more.
     */
    private boolean lost;

    /** Why a raise must not succeed any more: a loss before its end is not told. */
    private @Nullable String lostEarly;

    private boolean muted;

    PartnerLoss(PairHalf half, LegFiles legs, Gate gate, Consumer<ReplicaEvent> tell) {
        this.half = half;
        this.legs = legs;
        this.gate = gate;
        this.tell = tell;
    }

    synchronized boolean isLost() {
        return lost;
    }

    synchronized boolean isLeaving() {
        return leaving;
    }

    /** Neither is the pair left, nor is the other half lost. */
    synchronized boolean isTogether() {
        return !leaving && !lost;
    }

    /** Together, and its output was not closed for a partner that is silent. */
    public synchronized boolean isTrusted() {
        return isTogether() && !muted;
    }

    /**
     * Does this now. Whoever leaves the pair meanwhile, or loses the other half, does so before or
     * after it.
     */
    synchronized void hold(Runnable what) {
        what.run();
    }

    /**
     * @param atOnce done before anybody sees that the pair is left
     */
    synchronized void leave(Runnable atOnce) {
        leaving = true;
        atOnce.run();
    }

    /** The guest runs over the other half's disks from here on: an earlier loss is of no matter. */
    synchronized void forget() {
        lost = false;
    }

    /** Fails when a raise cannot succeed any more. */
    public synchronized void checkRaise() {
        if (lostEarly != null) {
            throw new HypervisorException(lostEarly, true);
        }
    }

    /**
     * Whether the other half is lost, or a raise breaks off now; its end lets the guest try again.
     */
    synchronized boolean isLostOrBreaksOff() {
        if (!half.state().isJoined() && lostEarly == null) {
            lostEarly = "its local disk failed";
        }
        return lost || lostEarly != null;
    }

    /** The other server is not heard any more: closes the output until the pair is over. */
    public void partnerSilent() {
        synchronized (this) {
            if (leaving || muted) {
                return;
            }
            muted = true;
            gate.mute(half.replica().taps());
            noteMissed();
        }
        beginTakeover();
    }

    /**
     * The other half may have taken over since an earlier process of the node closed this one's
     * output. So the output stays closed, and it is asked anew who goes on (safety.md 23).
     */
    void recall() {
        if (half.state().stage() == PairState.Stage.LEADING && Files.exists(missed())) {
            lost("contact was lost before the node restarted");
        }
    }

    /** The note is not synced: no QEMU outlives the machine. */
    private void noteMissed() {
        if (half.state().stage() != PairState.Stage.LEADING) {
            return;
        }
        try {
            Files.write(missed(), new byte[0]);
        } catch (IOException e) {
            log.warn(
                    "{}: could not record that its output is blocked, so a node restart will lose this state",
                    half.replica().right(),
                    e);
        }
    }

    private Path missed() {
        return half.replica().files().missed(half.state().partner().epoch());
    }

    /**
     * This half stood still, and nobody here knows what the other one did meanwhile: mute, it asks
     * who goes on.
     */
    public void wakes() {
        if (half.state().isLockstep()) {
            lost("the VM was paused because the local server's lease had expired");
        }
    }

    /** Closes the output at the first sign that the other half is gone, and tells of it. */
    void lost(String reason) {
        var replica = half.replica();
        PairState state;
        synchronized (this) {
            state = half.state();
            if (!state.isJoined()) {
                lostEarly = "the servers lost contact: " + reason;
            }
            if (leaving || lost || !state.isJoined()) {
                return;
            }
            lost = true;
            // A secondary has been mute since it became one.
            if (state.isLockstep() && !state.isSecondary()) {
                gate.mute(replica.taps());
                noteMissed();
            }
        }
        // First of all: clients wait for what comes of it.
        var news = new ReplicaEvent.PartnerLost(replica.right(), state.partner(), reason);
        if (state.isLockstep() && state.isSecondary()) {
            Thread.ofVirtual()
                    .name("lost-" + replica.right().vm())
                    .start(() -> tellOnceItCanWrite(news));
        } else {
            tell.accept(news);
        }
        beginTakeover();
        log.warn("{} lost contact with {}: {}", replica.right(), state.partner(), reason);
    }

    /**
     * A secondary that cannot write loses its primary, too. That one may be well: it says so itself
     * in a moment, and were it too late, the guest would have to start anew.
     */
    private void tellOnceItCanWrite(ReplicaEvent news) {
        int looks = 0;
        while (!isLeaving()
                && half.needsDisk()
                && !legs.canWrite(WRITTEN_WITHIN)
                && ++looks < WRITTEN_LOOKS) {
            boolean _ = Waiting.millis(WRITTEN_WITHIN.toMillis());
        }
        if (!isLeaving()) {
            tell.accept(news);
        }
    }

    /** Has a secondary get ready to take over: the journal need not have picked it for that. */
    private void beginTakeover() {
        var state = half.state();
        if (state.isLockstep() && state.isSecondary()) {
            Thread.ofVirtual()
                    .name("take-over-" + half.replica().right().vm())
                    .start(this::takeOverEarly);
        }
    }

    private void takeOverEarly() {
        try {
            half.takeover().prepare();
        } catch (IOException | RuntimeException e) {
            log.info(
                    "{} could not prepare its takeover; will retry if selected",
                    half.replica().right(),
                    e);
        }
    }
}
