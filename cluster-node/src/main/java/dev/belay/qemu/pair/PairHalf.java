package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.os.BootClock;
import dev.belay.os.TimeMark;
import dev.belay.os.Waiting;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.replica.GuestWeight;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepFigures;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This server's half of a pair, from its beginning to its end: what it is to the other half, and
 * its disks while they matter to that one.
 *
 * <pre>
 *  primary    RAISING --raised--> LEADING, or MIRRORED ---+
 *  secondary  PREPARED --filled--> FOLLOWING -------------+--leave()--> over
 *  mirror     MIRRORING ----------------------------------+
 * </pre>
 */
public final class PairHalf {
    private static final Logger log = LoggerFactory.getLogger(PairHalf.class);

    /** The VM's entity asks every second. */
    private static final Duration ASKED_WITHIN = Duration.ofSeconds(5);

    private final Replica replica;
    private final PairQmp qmp;
    private final LegFiles legs;
    private final Gate gate;
    private final Consumer<ReplicaEvent> tell;
    private final Checkpoints checkpoints;
    private final Governor governor;
    private final Takeover takeover;
    private final PairWatch watch;
    private final PairVouching vouching;
    private final PartnerLoss loss;
    private final PairEvents events;
    private final HeldIpv6 heldIpv6;
    private final CompletableFuture<Void> following = new CompletableFuture<>();
    private volatile PairState state;
    private volatile boolean diskStandsStill;

    /**
     * Guards the step to FOLLOWING against {@link #leave}: the step is finished first, or never
     * begins. It has a lock of its own, as it waits for the disk.
     */
    private final Object moving = new Object();

    /** When whoever decides about it was heard last. */
    private volatile TimeMark askedAt = TimeMark.now();

    public PairHalf(
            QemuSettings settings,
            Replica replica,
            LegFiles legs,
            Gate gate,
            Consumer<ReplicaEvent> tell,
            PairState state) {
        this.replica = replica;
        this.qmp = new PairQmp(replica.right(), replica::qmp);
        this.legs = legs;
        this.gate = gate;
        this.tell = tell;
        this.state = state;
        if (state.stage() == PairState.Stage.FOLLOWING) {
            following.complete(null);
        }
        this.loss = new PartnerLoss(this, legs, gate, tell);
        this.events = new PairEvents(this, loss);
        this.heldIpv6 = new HeldIpv6(replica, qmp, gate);
        this.checkpoints = new Checkpoints(settings.pairs().checkpointDelay());
        this.governor = new Governor(replica, qmp, settings.pairs(), state, checkpoints);
        this.watch = new PairWatch(this, settings.pairs(), governor, tell);
        this.vouching = new PairVouching(this, watch, gate);
        this.takeover = new Takeover(replica, qmp, legs, watch::seenInLockstep);
    }

    public Replica replica() {
        return replica;
    }

    public PairQmp qmp() {
        return qmp;
    }

    public PairState state() {
        return state;
    }

    public PairVouching vouching() {
        return vouching;
    }

    public PartnerLoss loss() {
        return loss;
    }

    public PairEvents events() {
        return events;
    }

    /** How this half takes over if it is a secondary. */
    public Takeover takeover() {
        return takeover;
    }

    public HeldIpv6 heldIpv6() {
        return heldIpv6;
    }

    /** Opens the copy of a disk that the mirror or secondary holds. */
    NbdClient openPeerDisk(int k) throws IOException {
        var at = state.at();
        return NbdClient.open(
                at.host(),
                at.disks(),
                at.isMirror()
                        ? QemuCommand.export(replica.manifest().spec(), k, state.partner().epoch())
                        : PairCommand.door(k));
    }

    public Checkpoints checkpoints() {
        return checkpoints;
    }

    /**
     * Its primary was heard to write to both, or to have sent all of the guest: each of its legs is
     * a whole disk. Waits for the disk.
     */
    public void whole() {
        try {
            unlessLeaving(() -> {
                filled();
                replica.leashes().mayBePaused();
                following.complete(null);
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void filled() throws IOException {
        legs.filled(replica.right().vm(), replica.right().epoch());
        // This is repeated, and a later offer belongs to a verification.
        if (!following.isDone()) {
            OfferedSums.end(replica);
        }
    }

    /** Done when this secondary is in lockstep and its legs are whole, on the disk. Any thread. */
    public CompletionStage<Void> following() {
        return following.copy();
    }

    /** What lockstep costs; empty if this is no primary in lockstep, or was not looked at yet. */
    public Optional<LockstepFigures> figures() {
        return state.stage() == PairState.Stage.LEADING ? governor.figures() : Optional.empty();
    }

    /** Makes the replica a half, which is watched from here on. */
    public void begin() {
        GuestWeight.usual(replica);
        replica.becomes(
                state.isSecondary()
                        ? new PairRole.Secondary(state.partner())
                        : isBorrowing()
                                ? new PairRole.Borrower(state.partner())
                                : new PairRole.Primary(state.partner()),
                events);
        if (state.stage() == PairState.Stage.MIRRORING) {
            replica.expectsGuest(replica.manifest().qemu().isPresent());
        }
        if (state.isSecondary()) {
            gate.mute(replica.taps());
        }
        loss.recall();
        closeAtExitIfLeading();
        watch.begin();
    }

    /**
     * The second copy takes over when this process ends, and nobody is left here to mute the first.
     * Lockstep does not hold ARP back, so that one would draw clients to itself (safety.md 23).
     */
    private void closeAtExitIfLeading() {
        synchronized (moving) {
            if (state.stage() == PairState.Stage.LEADING && !loss.isLeaving()) {
                gate.closeAtExit(replica.taps());
            }
        }
    }

    void to(PairState.Stage stage) throws IOException {
        become(state.to(stage));
        log.info("{} entered stage {} with {}", replica.right(), stage, state.partner());
    }

    /** Changes the state, on the disk first. */
    void become(PairState next) throws IOException {
        next.write(replica.files());
        state = next;
    }

    /**
     * Does this step unless the pair is being left: leave() waits until it is done. Waits for the
     * disk.
     */
    void unlessLeaving(Waiting.Step step) throws IOException {
        synchronized (moving) {
            if (!loss.isLeaving()) {
                step.take();
            }
        }
    }

    /** Ends a raise. Fails if the other half was lost on the way. */
    public void joined(PairState.Stage stage) throws IOException {
        if (stage != PairState.Stage.MOVED) {
            // Pausing the guest did not stop the node's own writes, so the peer may lack one.
            replica.tpm().saveAgain();
        }
        to(stage);
        closeAtExitIfLeading();
        loss.checkRaise();
    }

    public void asked() {
        askedAt = TimeMark.now();
    }

    /** Fails when whoever decides about it has not been heard for long. */
    public void checkAsked() {
        if (askedAt.isOlderThan(ASKED_WITHIN)) {
            throw new HypervisorException(
                    "no contact with the VM's coordinator for " + ASKED_WITHIN.toSeconds() + " s",
                    false);
        }
    }

    /** Begins to leave the pair: nothing that happens to it is news any more. */
    public void leave() {
        synchronized (moving) {
            loss.leave(events::leaves);
            following.cancel(false);
            if (state.isSecondary()) {
                OfferedSums.end(replica);
            }
            if (state.stage() == PairState.Stage.LEADING) {
                gate.stayOpenAtExit(replica.taps());
            }
        }
    }

    /** Makes the replica an ordinary one again, without a partner. */
    public void over() throws IOException {
        leave();
        if (!state.isSecondary() && state.at().purpose() == PairPurpose.LOCKSTEP) {
            heldIpv6.stop();
        }
        PairState.forget(replica.files());
        replica.becomes(new PairRole.Alone(), null);
    }

    /** Whether an earlier process of the node left it alive until some time that has not come. */
    public boolean isKept() {
        return state.keptUntil() > BootClock.nanos();
    }

    /** Fails when it does not within the limit. Blocks. */
    public void passCheckpoint() {
        if (state.stage() != PairState.Stage.LEADING || loss.isLeaving()) {
            throw new HypervisorException(replica.right() + " is not a lockstep primary.", false);
        }
        governor.passCheckpoint();
    }

    /** Lets the guest go on over its mirror's disks: the journal says that its own miss a write. */
    public void borrowDisks() throws IOException {
        if (state.stage() == PairState.Stage.MIRRORED) {
            new DiskBorrowing(this).run(legs);
            loss.forget();
            watch.begin();
            replica.becomes(new PairRole.Borrower(state.partner()), events);
        } else if (isBorrowing()) {
            GuestSending.resume(this);
        } else {
            throw new HypervisorException(replica.right() + " has no mirror to switch to.", false);
        }
    }

    /** Where this mirror waits for the guest that uses its disks, or keeps them alone again. */
    public void waitsAt(PairAddress at) throws IOException {
        become(new PairState(state.stage(), state.partner(), at));
    }

    /** Its guest has no other disks than its mirror's. */
    public boolean isBorrowing() {
        return state.stage() == PairState.Stage.BORROWING;
    }

    /** Its guest writes to this server's disk and to its mirror's. */
    public boolean isMirrored() {
        return state.stage() == PairState.Stage.MIRRORED && replica.isRunning();
    }

    /** Whether this is a primary whose writes reach both copies, as far as it knows. */
    public boolean writesToBoth() {
        return (state.stage() == PairState.Stage.MIRRORED
                        || state.stage() == PairState.Stage.LEADING)
                && replica.isRunning()
                && loss.isTrusted();
    }

    /** Tells that this server's disk does not answer: the guest may go on over the mirror's. */
    public void ownDiskIsSilent() {
        loss.hold(() -> {
            if (isMirrored() && !loss.isLeaving()) {
                tell.accept(
                        new ReplicaEvent.DiskSilent(replica.right(), "its disk is not responding"));
            }
        });
    }

    /** Each write of a guest that may run on another server waits for this one's disk. */
    public boolean needsDisk() {
        return replica.manifest().spec().isMirrored()
                && (state.at().purpose() == PairPurpose.LOCKSTEP
                        || state.stage() == PairState.Stage.MIRRORING);
    }

    /**
     * Notes whether this server's disk answers. If it does not, the other half is to go on alone.
     */
    public void diskStandsStill(boolean still) {
        boolean was = diskStandsStill;
        diskStandsStill =
                still
                        && needsDisk()
                        && (state.isLockstep() || state.stage() == PairState.Stage.MIRRORING);
        if (diskStandsStill && !was && !loss.isLeaving() && replica.isRunning()) {
            tell.accept(
                    new ReplicaEvent.Hung(
                            replica.right(),
                            "its server's disk has not responded for several seconds"));
        }
    }

    /** QEMU was seen in lockstep: this secondary's legs are whole disks. */
    void follow() throws IOException {
        unlessLeaving(() -> {
            filled();
            to(PairState.Stage.FOLLOWING);
            replica.leashes().mayBePaused();
            following.complete(null);
        });
    }
}
