package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.os.BootClock;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepStatistics;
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
public final class PairMember {
    private static final Logger log = LoggerFactory.getLogger(PairMember.class);

    /** The VM's entity asks every second. */
    private static final Duration COORDINATOR_TIMEOUT = Duration.ofSeconds(5);

    private final Replica replica;
    private final PairQmp qmp;
    private final DiskCopyFiles diskCopies;
    private final PacketFilter packetFilter;
    private final Consumer<ReplicaEvent> listener;
    private final CheckpointTracker checkpoints;
    private final CheckpointTuner checkpointTuner;
    private final Takeover takeover;
    private final PairMonitor monitor;
    private final PairVouching vouching;
    private final PeerLossHandler peerLoss;
    private final PairEventHandler events;
    private final HeldIpv6 heldIpv6;
    private final CompletableFuture<Void> followingFuture = new CompletableFuture<>();
    private volatile PairState state;
    private volatile boolean diskStalled;

    /**
     * Guards the step to FOLLOWING against {@link #leave}: the step is finished first, or never
     * begins. It has a lock of its own, as it waits for the disk.
     */
    private final Object transitionLock = new Object();

    /** When whoever decides about it was heard last. */
    private volatile TimeMark lastCoordinatorContactNanos = TimeMark.now();

    public PairMember(
            QemuSettings settings,
            Replica replica,
            DiskCopyFiles diskCopies,
            PacketFilter packetFilter,
            Consumer<ReplicaEvent> listener,
            PairState state) {
        this.replica = replica;
        this.qmp = new PairQmp(replica.runRight(), replica::qmp);
        this.diskCopies = diskCopies;
        this.packetFilter = packetFilter;
        this.listener = listener;
        this.state = state;
        if (state.stage() == PairState.Stage.FOLLOWING) {
            followingFuture.complete(null);
        }
        this.peerLoss = new PeerLossHandler(this, diskCopies, packetFilter, listener);
        this.events = new PairEventHandler(this, peerLoss);
        this.heldIpv6 = new HeldIpv6(replica, qmp, packetFilter);
        this.checkpoints = new CheckpointTracker(settings.pairs().checkpointDelay());
        this.checkpointTuner = new CheckpointTuner(replica, qmp, settings.pairs(), state, checkpoints);
        this.monitor = new PairMonitor(this, settings.pairs(), checkpointTuner, listener);
        this.vouching = new PairVouching(this, monitor, packetFilter);
        this.takeover = new Takeover(replica, qmp, diskCopies, monitor::isLockstepObserved);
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

    public PeerLossHandler peerLoss() {
        return peerLoss;
    }

    public PairEventHandler events() {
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
    NbdClient openPeerDisk(int diskIndex) throws IOException {
        var address = state.address();
        return NbdClient.open(
                address.host(),
                address.nbdPort(),
                address.isMirror()
                        ? QemuCommand.exportName(replica.manifest().spec(), diskIndex, state.peer().epoch())
                        : PairCommand.secondaryExportName(diskIndex));
    }

    public CheckpointTracker checkpoints() {
        return checkpoints;
    }

    /**
     * Its primary was heard to write to both, or to have sent all of the guest: each of its legs is
     * a whole disk. Waits for the disk.
     */
    public void onSyncCompleted() {
        try {
            runUnlessLeaving(() -> {
                markDisksSynced();
                replica.watchdogs().enablePausing();
                followingFuture.complete(null);
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void markDisksSynced() throws IOException {
        diskCopies.markSynced(replica.runRight().vm(), replica.runRight().epoch());
        // This is repeated, and a later offer belongs to a verification.
        if (!followingFuture.isDone()) {
            ChecksumProvider.endOffer(replica);
        }
    }

    /** Done when this secondary is in lockstep and its legs are whole, on the disk. Any thread. */
    public CompletionStage<Void> whenFollowing() {
        return followingFuture.copy();
    }

    /** What lockstep costs; empty if this is no primary in lockstep, or was not looked at yet. */
    public Optional<LockstepStatistics> statistics() {
        return state.stage() == PairState.Stage.LEADING ? checkpointTuner.statistics() : Optional.empty();
    }

    /** Makes the replica a half, which is watched from here on. */
    public void start() {
        GuestPriority.reset(replica);
        replica.setPairRole(
                state.isSecondary()
                        ? new PairRole.Secondary(state.peer())
                        : isBorrowing()
                                ? new PairRole.Borrower(state.peer())
                                : new PairRole.Primary(state.peer()),
                events);
        if (state.stage() == PairState.Stage.MIRRORING) {
            replica.setAwaitingMigration(replica.manifest().qemu().isPresent());
        }
        if (state.isSecondary()) {
            packetFilter.mute(replica.taps());
        }
        peerLoss.restoreFromMarker();
        closeAtExitIfLeading();
        monitor.start();
    }

    /**
     * The second copy takes over when this process ends, and nobody is left here to mute the first.
     * Lockstep does not hold ARP back, so that one would draw clients to itself (safety.md 23).
     */
    private void closeAtExitIfLeading() {
        synchronized (transitionLock) {
            if (state.stage() == PairState.Stage.LEADING && !peerLoss.isLeaving()) {
                packetFilter.closeAtExit(replica.taps());
            }
        }
    }

    void transitionTo(PairState.Stage stage) throws IOException {
        setState(state.withStage(stage));
        log.info("{} entered stage {} with {}", replica.runRight(), stage, state.peer());
    }

    /** Changes the state, on the disk first. */
    void setState(PairState newState) throws IOException {
        newState.write(replica.files());
        state = newState;
    }

    /**
     * Does this step unless the pair is being left: leave() waits until it is done. Waits for the
     * disk.
     */
    void runUnlessLeaving(Await.Step step) throws IOException {
        synchronized (transitionLock) {
            if (!peerLoss.isLeaving()) {
                step.run();
            }
        }
    }

    /** Ends a raise. Fails if the other half was lost on the way. */
    public void completeSync(PairState.Stage stage) throws IOException {
        if (stage != PairState.Stage.MOVED) {
            // Pausing the guest did not stop the node's own writes, so the peer may lack one.
            replica.tpmSaver().forceSave();
        }
        transitionTo(stage);
        closeAtExitIfLeading();
        peerLoss.throwIfSyncFailed();
    }

    public void recordCoordinatorContact() {
        lastCoordinatorContactNanos = TimeMark.now();
    }

    /** Fails when whoever decides about it has not been heard for long. */
    public void checkCoordinatorContact() {
        if (lastCoordinatorContactNanos.isOlderThan(COORDINATOR_TIMEOUT)) {
            throw new HypervisorException(
                    "no contact with the VM's coordinator for " + COORDINATOR_TIMEOUT.toSeconds() + " s",
                    false);
        }
    }

    /** Begins to leave the pair: nothing that happens to it is news any more. */
    public void leave() {
        synchronized (transitionLock) {
            peerLoss.leave(events::onLeave);
            followingFuture.cancel(false);
            if (state.isSecondary()) {
                ChecksumProvider.endOffer(replica);
            }
            if (state.stage() == PairState.Stage.LEADING) {
                packetFilter.cancelCloseAtExit(replica.taps());
            }
        }
    }

    /** Makes the replica an ordinary one again, without a partner. */
    public void becomeStandalone() throws IOException {
        leave();
        if (!state.isSecondary() && state.address().purpose() == PairPurpose.LOCKSTEP) {
            heldIpv6.stop();
        }
        PairState.delete(replica.files());
        replica.setPairRole(new PairRole.Alone(), null);
    }

    /** Whether an earlier process of the node left it alive until some time that has not come. */
    public boolean isKeptAliveForRestart() {
        return state.keepAliveDeadline() > BootClock.nanos();
    }

    /** Fails when it does not within the limit. Blocks. */
    public void forceCheckpoint() {
        if (state.stage() != PairState.Stage.LEADING || peerLoss.isLeaving()) {
            throw new HypervisorException(replica.runRight() + " is not a lockstep primary.", false);
        }
        checkpointTuner.forceCheckpoint();
    }

    /** Lets the guest go on over its mirror's disks: the journal says that its own miss a write. */
    public void borrowDisks() throws IOException {
        if (state.stage() == PairState.Stage.MIRRORED) {
            new DiskBorrowing(this).run(diskCopies);
            peerLoss.clearLoss();
            monitor.start();
            replica.setPairRole(new PairRole.Borrower(state.peer()), events);
        } else if (isBorrowing()) {
            BorrowerMigration.resume(this);
        } else {
            throw new HypervisorException(replica.runRight() + " has no mirror to switch to.", false);
        }
    }

    /** Where this mirror waits for the guest that uses its disks, or keeps them alone again. */
    public void setAddress(PairAddress address) throws IOException {
        setState(new PairState(state.stage(), state.peer(), address));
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
    public boolean writesToBothCopies() {
        return (state.stage() == PairState.Stage.MIRRORED
                        || state.stage() == PairState.Stage.LEADING)
                && replica.isRunning()
                && peerLoss.isTrusted();
    }

    /** Tells that this server's disk does not answer: the guest may go on over the mirror's. */
    public void onLocalDiskUnresponsive() {
        peerLoss.runLocked(() -> {
            if (isMirrored() && !peerLoss.isLeaving()) {
                listener.accept(
                        new ReplicaEvent.DiskUnresponsive(replica.runRight(), "its disk is not responding"));
            }
        });
    }

    /** Each write of a guest that may run on another server waits for this one's disk. */
    public boolean isDiskInWritePath() {
        return replica.manifest().spec().isMirrored()
                && (state.address().purpose() == PairPurpose.LOCKSTEP
                        || state.stage() == PairState.Stage.MIRRORING);
    }

    /**
     * Notes whether this server's disk answers. If it does not, the other half is to go on alone.
     */
    public void setDiskStalled(boolean stalled) {
        boolean wasStalled = diskStalled;
        diskStalled =
                stalled
                        && isDiskInWritePath()
                        && (state.isLockstep() || state.stage() == PairState.Stage.MIRRORING);
        if (diskStalled && !wasStalled && !peerLoss.isLeaving() && replica.isRunning()) {
            listener.accept(
                    new ReplicaEvent.Hung(
                            replica.runRight(),
                            "its server's disk has not responded for several seconds"));
        }
    }

    /** QEMU was seen in lockstep: this secondary's legs are whole disks. */
    void startFollowing() throws IOException {
        runUnlessLeaving(() -> {
            markDisksSynced();
            transitionTo(PairState.Stage.FOLLOWING);
            replica.watchdogs().enablePausing();
            followingFuture.complete(null);
        });
    }
}
