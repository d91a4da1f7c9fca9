package dev.belay.qemu.pair;

import dev.belay.decision.VmInput;
import dev.belay.decision.status.Concern;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.lockstep.CheckpointTracker;
import dev.belay.qemu.lockstep.RelayProcess;
import dev.belay.qemu.mirror.CopyPair;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.GuestPriority;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.Takeover;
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
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This server's side of a pair. A pair consists of two replicas (processes of one VM on different
 * servers) that are linked for lockstep, disk mirroring or migration. This class tracks the local
 * replica's role and disks until the pair is dissolved.
 *
 * <p>Besides the stages below, a primary can enter MIGRATED, once it has migrated its guest, or
 * BORROWING, in which the guest runs on the mirror's disks only.
 *
 * <pre>
 *  primary    SYNCING --synced--> LOCKSTEP_PRIMARY or MIRRORED --+
 *  secondary  PREPARED --synced--> LOCKSTEP_SECONDARY -----------+--> dissolved
 *  mirror     MIRRORING -----------------------------------------+
 * </pre>
 */
public final class PairMember {
    private static final Logger log = LoggerFactory.getLogger(PairMember.class);

    /**
     * The longest allowed time without contact from the coordinator (the node that makes the
     * decisions for this VM). Contact normally occurs every second.
     */
    private static final Duration COORDINATOR_TIMEOUT = Duration.ofSeconds(5);

    private static final Duration RECONNECT_TIMEOUT = Duration.ofSeconds(15);

    private final Replica replica;
    private final PairQmp qmp;
    private final DiskCopyFiles diskCopies;
    private final BooleanSupplier isStorageFailing;
    private final PacketFilter packetFilter;
    private final Consumer<ReplicaEvent> listener;
    private final CheckpointTracker checkpoints;
    private final Takeover takeover;
    private final Duration sharedDiskPause;
    private final PairMonitor monitor;
    private final GuestDelayMonitor delayMonitor;
    private final PairVouching vouching;
    private final SyncPointRecorder syncPoints;
    private final QemuSettings settings;
    private final CopyRepair repair;
    private final PeerLossHandler peerLossHandler;
    private final PairEventHandler eventHandler;
    private final CompletableFuture<Void> syncCompleted = new CompletableFuture<>();
    private volatile PairState state;
    private volatile boolean hasDisconnectedLocalDisks;
    private volatile boolean isLeavingLockstep;
    private volatile boolean hasBegunBorrowing;
    private volatile boolean diskStalled;
    private volatile boolean hasGuestWriteFailed;

    /**
     * Ensures that the transition to LOCKSTEP_SECONDARY either completes before {@link
     * #beginLeavingPair} or never starts. This is a separate lock because the transition blocks on
     * disk I/O.
     */
    private final Object transitionLock = new Object();

    private volatile TimeMark lastCoordinatorContact = TimeMark.now();

    public PairMember(
            QemuSettings settings,
            Replica replica,
            DiskCopyFiles diskCopies,
            BooleanSupplier isStorageFailing,
            PacketFilter packetFilter,
            Consumer<ReplicaEvent> listener,
            CopyRepair.WorkQueue workQueue,
            PairState state) {
        this.settings = settings;
        this.repair = new CopyRepair(settings, this, diskCopies, workQueue);
        this.replica = replica;
        this.qmp = new PairQmp(replica.replicaId(), replica::qmp);
        this.diskCopies = diskCopies;
        this.isStorageFailing = isStorageFailing;
        this.sharedDiskPause = settings.sharedDiskPause();
        this.packetFilter = packetFilter;
        this.listener = listener;
        this.state = state;
        if (state.stage() == PairState.Stage.LOCKSTEP_SECONDARY) {
            syncCompleted.complete(null);
        }
        this.peerLossHandler = new PeerLossHandler(this, diskCopies, packetFilter, listener);
        this.eventHandler = new PairEventHandler(this, peerLossHandler);
        this.checkpoints =
                new CheckpointTracker(
                        replica.replicaId().vm(),
                        settings.pairs().checkpointInterval(replica.spec()),
                        settings.pairs().latencyBudgetFor(replica.spec()));
        this.monitor = new PairMonitor(this, settings.pairs(), listener);
        this.delayMonitor = new GuestDelayMonitor(this, listener);
        this.syncPoints = new SyncPointRecorder(settings, this);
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

    /**
     * Returns the handler for vouching, in which each member confirms that lockstep is intact so
     * that its peer may run without a lease.
     */
    public PairVouching vouching() {
        return vouching;
    }

    public PeerLossHandler peerLossHandler() {
        return peerLossHandler;
    }

    public PairEventHandler eventHandler() {
        return eventHandler;
    }

    public Takeover takeover() {
        return takeover;
    }

    public RelayProcess relay() {
        return new RelayProcess(replica.files().relay());
    }

    NbdClient openPeerDisk(int diskIndex) throws IOException {
        var address = state.secondaryAddress();
        return NbdClient.open(
                address.host(),
                address.nbdPort(),
                address.isMirror()
                        ? QemuCommand.exportName(replica.spec(), diskIndex, state.peer().epoch())
                        : PairQemuArguments.secondaryExportName(diskIndex));
    }

    CopyPair copyPair(int diskIndex) {
        return new CopyPair(
                settings,
                replica.manifest(),
                state.peer().epoch(),
                state.secondaryAddress(),
                diskIndex);
    }

    public CopyRepair repair() {
        return repair;
    }

    /** Disconnects the mirror, so that the guest's writes wait until its copy is outdated. */
    void dropMirror(String reason) {
        monitor.onMirrorLost(reason);
    }

    public CheckpointTracker checkpoints() {
        return checkpoints;
    }

    /**
     * Records that the local disk copies are complete. Called when the primary reports that it now
     * writes to both copies, or that it has finished migrating the guest. This method blocks on
     * disk I/O.
     */
    public void onSyncCompleted() {
        try {
            runUnlessLeavingPair(() -> {
                markDisksSynced();
                replica.watchdogs().enablePausing(sharedDiskPause);
                syncCompleted.complete(null);
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void markDisksSynced() throws IOException {
        diskCopies.markSynced(replica.replicaId().vm(), replica.replicaId().epoch());
        // The sync no longer needs this server's disk checksums. Withdraw them only on the first
        // call, because a disk verification may be using checksums later.
        if (!syncCompleted.isDone()) {
            ChecksumProvider.stopOfferingChecksums(replica);
            // A conversion compares nothing, so it must not end a suspicion.
            if (state.conversion().isEmpty()) {
                replica.changes().onSyncCompleted();
            }
        }
    }

    /**
     * Returns a future that completes when the local disk copies are durably marked as synced. A
     * lockstep secondary is in lockstep by then. May be called from any thread.
     */
    public CompletionStage<Void> whenInSync() {
        return syncCompleted.copy();
    }

    /**
     * Returns the lockstep statistics, or empty if this member is not a lockstep primary or has not
     * been sampled yet.
     */
    public Optional<LockstepStatistics> statistics() {
        return state.stage() == PairState.Stage.LOCKSTEP_PRIMARY
                ? checkpoints.statistics()
                : Optional.empty();
    }

    /** Thread-safe. */
    public Optional<Concern> stallConcern() {
        return checkpoints
                .stallConcern()
                .filter(_ ->
                        state.stage() == PairState.Stage.LOCKSTEP_PRIMARY
                                && !peerLossHandler.isLeavingPair());
    }

    public void start() {
        GuestPriority.reset(replica);
        replica.setPairRole(
                state.isSecondary()
                        ? new PairRole.Secondary(state.peer())
                        : isBorrowingMirrorDisks()
                                ? new PairRole.DiskBorrower(state.peer())
                                : new PairRole.Primary(state.peer()),
                eventHandler);
        if (state.stage() == PairState.Stage.MIRRORING) {
            replica.setAwaitingMigration(replica.manifest().qemu().isPresent());
        }
        if (state.isSecondary()) {
            packetFilter.mute(replica.taps());
        }
        peerLossHandler.restoreFromMarker();
        monitor.start();
        if (!state.isSecondary() && state.secondaryAddress().purpose() != PairPurpose.MIGRATION) {
            Thread.ofVirtual().name("delay-" + replica.replicaId().vm()).start(delayMonitor::run);
            if (replica.spec().isMirrored()) {
                Threads.daemon("sync-points-" + replica.replicaId().vm()).start(syncPoints::run);
            }
        }
    }

    /** Returns whether the guest waited too long for writes or checkpoints in the last second. */
    public boolean isOverBudget() {
        return delayMonitor.isOverBudget();
    }

    void transitionTo(PairState.Stage stage) throws IOException {
        setState(state.withStage(stage));
        log.info("{} entered stage {} with {}", replica.replicaId(), stage, state.peer());
    }

    void setState(PairState newState) throws IOException {
        newState.write(replica.files());
        state = newState;
    }

    /**
     * Runs the step unless this member is leaving the pair. {@link #beginLeavingPair} waits for the
     * step to finish. This method blocks on disk I/O.
     */
    void runUnlessLeavingPair(Await.Step step) throws IOException {
        synchronized (transitionLock) {
            if (!peerLossHandler.isLeavingPair()) {
                step.run();
            }
        }
    }

    /**
     * Completes the sync by entering the given stage. Fails if the peer was lost during the sync.
     */
    public void completeSync(PairState.Stage stage) throws IOException {
        if (stage != PairState.Stage.MIGRATED) {
            // Save the TPM state again, because the peer may have missed a save during the sync.
            // Saves can happen even while the guest is paused.
            replica.tpmSaver().forceSave();
        }
        transitionTo(stage);
        peerLossHandler.throwIfSyncFailed();
        if (stage != PairState.Stage.MIGRATED) {
            replica.changes().onSyncCompleted();
        }
    }

    public void recordCoordinatorContact() {
        lastCoordinatorContact = TimeMark.now();
    }

    public void requireRecentCoordinatorContact() {
        if (lastCoordinatorContact.isOlderThan(COORDINATOR_TIMEOUT)) {
            throw new HypervisorException(
                    "no contact with the VM's coordinator for "
                            + COORDINATOR_TIMEOUT.toSeconds()
                            + " s",
                    false);
        }
    }

    /** Starts leaving the pair. Later events in the pair are no longer reported. */
    public void beginLeavingPair() {
        synchronized (transitionLock) {
            peerLossHandler.leavePair(eventHandler::onLeave);
            syncCompleted.cancel(false);
            if (state.isSecondary()) {
                ChecksumProvider.stopOfferingChecksums(replica);
            }
        }
    }

    /**
     * Hands the replica over to the member for its next role, or throws if the peer is lost. A
     * secondary is lost to that role as soon as it may have prepared a takeover.
     */
    public void handOver(Await.Step startSuccessor) throws IOException {
        synchronized (transitionLock) {
            if (state.isSecondary()) {
                peerLossHandler.leaveIntactPair();
            }
            // In this order, because one of the two must handle each of the guest's errors.
            startSuccessor.run();
            beginLeavingPair();
        }
    }

    /** Records a conversion before anything is changed for it, or its end. */
    public void setConversion(Optional<PairState.Conversion> conversion) throws IOException {
        hasGuestWriteFailed = false;
        setState(state.withConversion(conversion));
    }

    /**
     * Prepares a lockstep primary to restore a plain mirror. QEMU would abort if it began a
     * checkpoint after a failed write.
     */
    public void beginLeavingLockstep() throws IOException {
        if (state.stage() == PairState.Stage.LOCKSTEP_PRIMARY) {
            relay().endCheckpoints(PairQmp.DEFAULT_TIMEOUT);
            isLeavingLockstep = true;
        }
    }

    /** Returns whether a disk fault has to wait until the guest has a plain mirror again. */
    boolean isConverting() {
        return state.isConverting() || isLeavingLockstep;
    }

    /** Returns whether the guest leaves its disk for the mirror's if that stalls. */
    public boolean canLeaveStalledDisk() {
        return isMirrored() || (isLeavingLockstep && replica.isRunning());
    }

    void onGuestWriteFailedInConversion() {
        hasGuestWriteFailed = true;
    }

    /** Throws if the conversion must make way for the handling of a failure. */
    public void requireIntact() {
        if (!peerLossHandler.isPeerHealthy()) {
            throw new HypervisorException("the servers lost contact", true);
        }
        if (hasGuestWriteFailed) {
            throw new HypervisorException("a write of the guest failed", true);
        }
    }

    public void becomeStandalone() throws IOException {
        beginLeavingPair();
        PairState.delete(replica.files());
        replica.setPairRole(new PairRole.Alone(), null);
    }

    /**
     * Returns whether the guest is within a grace period that keeps it running while the node
     * process restarts. The previous node process granted this period.
     */
    public boolean isKeptAliveForRestart() {
        return state.keepAliveDeadline() > BootClock.nanos();
    }

    /**
     * Waits until a restarted node process has reconnected to QEMU. The wait is limited, because a
     * stuck QEMU never accepts the connection.
     */
    public void awaitQemuConnection() {
        boolean _ =
                Await.until(RECONNECT_TIMEOUT, () -> replica.qmp() != null || !replica.isRunning());
    }

    /** Waits while the watchdog keeps QEMU paused, because QEMU then answers no command. */
    public void awaitEndOfPause(Runnable throwIfAborted) {
        while (replica.watchdogs().isPaused()
                && replica.isRunning()
                && !replica.isDetached()
                && Await.sleepMillis(100)) {
            throwIfAborted.run();
        }
    }

    /**
     * Resumes the guest on its mirror's disks, after the cluster has marked the local disks
     * outdated.
     */
    public void borrowDisks() throws IOException {
        if (state.stage() == PairState.Stage.MIRRORED) {
            peerLossHandler.requireSoundMirror();
            hasBegunBorrowing = true;
            try {
                new DiskBorrowing(this).switchToMirror(diskCopies);
            } finally {
                // The last steps can fail after the switch, and a retry only resumes the guest.
                if (isBorrowingMirrorDisks()) {
                    peerLossHandler.clearLoss();
                    monitor.start();
                    replica.setPairRole(new PairRole.DiskBorrower(state.peer()), eventHandler);
                }
            }
        } else if (isBorrowingMirrorDisks()) {
            DiskBorrowerMigration.resume(this);
        } else {
            throw new HypervisorException(
                    replica.replicaId() + " has no mirror to switch to.", false);
        }
    }

    /**
     * Updates this mirror's address. The address changes when the mirror starts or stops listening
     * for an incoming migration of the guest.
     */
    public void setSecondaryAddress(PairAddress address) throws IOException {
        setState(
                new PairState(state.stage(), state.peer(), address)
                        .withConversion(state.conversion()));
    }

    /** Returns whether the mirror has the only disk copy that is intact and in place. */
    boolean dependsOnMirror() {
        return isLeavingLocalDisks() || (isMirrored() && isOwnCopyFaulty());
    }

    /** Thread-safe. */
    public boolean isClaimingOnFaultyDisk() {
        return (diskStalled || isOwnCopyFaulty()) && isClaiming();
    }

    private boolean isOwnCopyFaulty() {
        return isStorageFailing.getAsBoolean() || replica.copy().isGone();
    }

    private boolean isClaiming() {
        return state.isLockstep()
                && !peerLossHandler.isPeerHealthy()
                && !peerLossHandler.isLeavingPair();
    }

    boolean isLeavingLocalDisks() {
        return hasBegunBorrowing || isBorrowingMirrorDisks();
    }

    public boolean isBorrowingMirrorDisks() {
        return state.stage() == PairState.Stage.BORROWING;
    }

    /** Returns whether the guest writes to both the local disks and the mirror's. */
    public boolean isMirrored() {
        return state.stage() == PairState.Stage.MIRRORED && replica.isRunning();
    }

    /**
     * Returns whether this member is a primary whose writes reach both copies. The result is false
     * during a conversion, whose guest may already run elsewhere. This method does not query QEMU
     * or the peer.
     */
    public boolean writesToBothCopies() {
        return (state.stage() == PairState.Stage.MIRRORED
                        || state.stage() == PairState.Stage.LOCKSTEP_PRIMARY)
                && !state.isConverting()
                && replica.isRunning()
                && peerLossHandler.isPeerHealthy();
    }

    /**
     * Reports that the local disk is unresponsive, so that the guest can switch to the mirror's
     * disk.
     */
    public void onLocalDiskUnresponsive(Duration silence) {
        peerLossHandler.runLocked(() -> {
            if (canLeaveStalledDisk() && !peerLossHandler.isLeavingPair()) {
                listener.accept(
                        new ReplicaEvent.DiskUnresponsive(
                                replica.replicaId(),
                                "its disk did not respond for %d ms"
                                        .formatted(silence.toMillis())));
                if (isConverting() && peerLossHandler.isPeerHealthy() && canBorrowDisks()) {
                    failHungWrites();
                }
            }
        });
    }

    /**
     * Ends a conversion's wait for a peer that the cluster has outdated, because going solo cannot
     * begin before that. This method does not block.
     */
    public void interruptConversionWith(ReplicaId loser) {
        if (isConverting() && state.peer().equals(loser)) {
            var detacher = new PrimaryDetacher(replica, qmp(), state);
            disconnectInBackground("its outdated peer", detacher::disconnectPeer);
        }
    }

    public boolean hasDisconnectedLocalDisks() {
        return hasDisconnectedLocalDisks;
    }

    private boolean canBorrowDisks() {
        return replica.spec().hasOnlyMirroredDisks();
    }

    /**
     * A conversion must be undone before the guest can borrow the mirror's disks, and QEMU cannot
     * do that while a write hangs. A failed write is kept, and retried on the mirror.
     */
    private void failHungWrites() {
        hasDisconnectedLocalDisks = true;
        disconnectInBackground(
                "its hung disks", () -> new DiskBorrowing(this).disconnectLocalDisks());
    }

    private void disconnectInBackground(String what, Runnable disconnect) {
        Thread.ofVirtual()
                .name("disconnect-" + replica.replicaId().vm())
                .start(() -> {
                    try {
                        disconnect.run();
                    } catch (HypervisorException | QmpException e) {
                        log.warn(
                                "{} could not disconnect {}: {}",
                                replica.replicaId(),
                                what,
                                e.toString());
                    }
                });
    }

    /**
     * Returns whether every guest write waits for this server's disk. The guest itself may run on
     * the peer.
     */
    public boolean isDiskInWritePath() {
        return replica.spec().isMirrored()
                && (state.secondaryAddress().purpose() == PairPurpose.LOCKSTEP
                        || state.stage() == PairState.Stage.MIRRORING);
    }

    /**
     * Records whether the local disk is stalled, and reports a new stall so that the peer continues
     * alone.
     */
    public void setDiskStalled(boolean stalled) {
        boolean wasStalled = diskStalled;
        diskStalled =
                stalled
                        && isDiskInWritePath()
                        && (state.isLockstep() || state.stage() == PairState.Stage.MIRRORING);
        // Only the last report is repeated, and a claim is still needed once the disk responds.
        if (diskStalled
                && !wasStalled
                && !isClaiming()
                && !peerLossHandler.isLeavingPair()
                && replica.isRunning()) {
            listener.accept(
                    new ReplicaEvent.Hung(replica.replicaId(), VmInput.ReplicaHung.DISK_STALLED));
        }
    }

    /** Marks this secondary's disk copies as complete, once QEMU has been observed in lockstep. */
    void startFollowing() throws IOException {
        runUnlessLeavingPair(() -> {
            markDisksSynced();
            transitionTo(PairState.Stage.LOCKSTEP_SECONDARY);
            replica.setAwaitingMigration(false);
            replica.watchdogs().enablePausing(sharedDiskPause);
            syncCompleted.complete(null);
        });
    }
}
