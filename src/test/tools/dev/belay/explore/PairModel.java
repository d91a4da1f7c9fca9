package dev.belay.explore;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Models one server's hypervisor operations on a pair, which is a VM's two replicas on two servers.
 * The server can prepare a secondary, sync it, and go solo. Going solo means continuing without the
 * peer, which is then called the loser. This class also models how COLO, QEMU's lockstep mode,
 * buffers the primary's output.
 *
 * <p>A mirror is a secondary that holds only the disks. A guest whose local disk has failed borrows
 * the mirror's disks, and the mirror is then called the disk lender.
 *
 * <p>In each operation, an {@code outcome} of 0 simulates success. The values 1 and 2 simulate
 * different failures. A {@link Rule} is a safety mechanism that a test can disable.
 */
final class PairModel {
    private static final PairAddress LOCKSTEP_ADDRESS =
            new PairAddress("192.0.2.1", 1, 2, new PairAddress.RelayPorts(List.of(), 3));
    private static final PairAddress MIRROR_ADDRESS = PairAddress.forMirror("192.0.2.1", 2);
    private static final PairAddress MIGRATION_ADDRESS =
            PairAddress.forMigration("192.0.2.1", 1, 2);

    private final World world;
    private final ServerModel localServer;
    private final List<QemuModel> qemus;

    PairModel(World world, ServerModel localServer) {
        this.world = world;
        this.localServer = localServer;
        qemus = localServer.hypervisor.qemus;
    }

    static PairAddress addressFor(PairPurpose purpose) {
        return switch (purpose) {
            case LOCKSTEP -> LOCKSTEP_ADDRESS;
            case MIRROR -> MIRROR_ADDRESS;
            case MIGRATION -> MIGRATION_ADDRESS;
        };
    }

    // Connectivity

    @Nullable QemuModel findOnAnyServer(ReplicaId replicaId) {
        var server = serverOf(replicaId);
        return server.poweredOn ? server.hypervisor.find(replicaId) : null;
    }

    ServerModel serverOf(ReplicaId replicaId) {
        return world.servers[world.config.serverIndex(replicaId.server())];
    }

    boolean canReach(ReplicaId replicaId) {
        return world.areServersConnected(localServer.index, serverOf(replicaId).index);
    }

    /** Returns whether the replica is connected to its peer, even if either is paused. */
    boolean isConnected(QemuModel qemu) {
        var peerReplicaId = qemu.role().peer();
        var peer =
                peerReplicaId.isPresent() && canReach(peerReplicaId.get())
                        ? findOnAnyServer(peerReplicaId.get())
                        : null;
        return peer != null
                && peer.role().peer().filter(qemu.replicaId()::equals).isPresent()
                && (qemu.role().isLockstepPrimary()
                        ? peer.role().isLockstepSecondary()
                        : qemu.role().isLockstepSecondary() && peer.role().isLockstepPrimary());
    }

    private boolean isReplicating(QemuModel qemu) {
        return isConnected(qemu)
                && !qemu.isSuspendedOrPaused()
                && !Objects.requireNonNull(findOnAnyServer(qemu.role().peer().orElseThrow()))
                        .isSuspendedOrPaused();
    }

    /**
     * Returns whether the guest's output reaches its tap device. With {@link
     * Rule#PRIMARY_WAITS_AFTER_PEER_LOSS}, a primary's output is held back while it cannot
     * replicate to its secondary.
     */
    boolean emitsOutput(QemuModel qemu) {
        return switch (qemu.role()) {
            case QemuRole.Alone _, QemuRole.SyncSource _, QemuRole.TakingOver _ ->
                    !qemu.isSuspendedOrPaused();
            case QemuRole.UnconfirmedPrimary _, QemuRole.Primary _ ->
                    !qemu.isSuspendedOrPaused()
                            && (isReplicating(qemu)
                                    || !world.config.isEnabled(Rule.PRIMARY_WAITS_AFTER_PEER_LOSS));
            // Losing a mirror blocks only disk writes. The guest keeps running.
            case QemuRole.UnconfirmedMirrored _, QemuRole.Mirrored _, QemuRole.BorrowingDisks _ ->
                    !qemu.isSuspendedOrPaused();
            case QemuRole.SyncTarget _,
                    QemuRole.RetiringSecondary _,
                    QemuRole.BetweenMirrors _,
                    QemuRole.UnconfirmedSecondary _,
                    QemuRole.Secondary _,
                    QemuRole.Mirror _,
                    QemuRole.MirrorAwaitingGuest _,
                    QemuRole.MigratedToDiskLender _,
                    QemuRole.UnconfirmedMigrationSent _,
                    QemuRole.MigrationSent _,
                    QemuRole.MigrationReceived _ ->
                    false;
        };
    }

    // Guest activity

    /**
     * Simulates a disk write. Without {@link Rule#BLOCK_LOSER_WRITES}, a primary can write to the
     * disk of a secondary even after that secondary has taken over.
     */
    void simulateGuestWrite(QemuModel qemu) {
        int vmIndex = world.config.vmIndex(qemu.replicaId().vm());
        var role = qemu.role();
        if (qemu.isSuspendedOrPaused()
                || role.hasNoGuest()
                || role.isLockstepSecondary()
                || role.isPausedForMigration()) {
            return;
        }
        if (!(role instanceof QemuRole.BorrowingDisks)
                || new MirrorModel(world, localServer).canReachMirror(qemu)) {
            world.diskCopies.write(diskServerIndex(qemu), vmIndex);
        }
        if (role.needsMirrorToAcknowledgeWrites()) {
            new MirrorModel(world, localServer).checkForSecondWriter(qemu);
        } else if (isConnected(qemu)) {
            world.diskCopies.writeThrough(localServer.index, peerServer(qemu).index, vmIndex);
        } else if (role.isLockstepPrimary() && !world.config.isEnabled(Rule.BLOCK_LOSER_WRITES)) {
            checkForSecondWriter(qemu, role.peer().orElseThrow());
        }
    }

    private void checkForSecondWriter(QemuModel qemu, ReplicaId secondary) {
        var peer = canReach(secondary) ? findOnAnyServer(secondary) : null;
        if (peer != null
                && !peer.role().isLockstepSecondary()
                && !(peer.role() instanceof QemuRole.SyncTarget)) {
            throw new InvariantViolationException(
                    "two writers of one disk: " + qemu.replicaId() + " and " + secondary);
        }
    }

    private ServerModel peerServer(QemuModel qemu) {
        return serverOf(qemu.role().peer().orElseThrow());
    }

    /**
     * Acknowledges the guest's writes to clients, if its output can reach them. Without the rule
     * {@code ALL_OUTPUT_HELD}, some output bypasses the relay.
     */
    void acknowledgeWrites(QemuModel qemu) {
        int vmIndex = world.config.vmIndex(qemu.replicaId().vm());
        if (qemu.role().needsMirrorToAcknowledgeWrites()
                && !new MirrorModel(world, localServer).replicateWrites(qemu)) {
            return;
        }
        boolean bypassesBuffer =
                qemu.role().isLockstepPrimary() && !world.config.isEnabled(Rule.ALL_OUTPUT_HELD);
        boolean isVisibleToClients = localServer.hypervisor.isVisibleToClients(world, qemu);
        if (!isVisibleToClients
                && !(bypassesBuffer
                        && localServer.hypervisor.isOutputOpen(world, qemu)
                        && !qemu.isSuspendedOrPaused())) {
            return;
        }
        if (!bypassesBuffer && isConnected(qemu)) {
            world.diskCopies.replayOnSecondary(localServer.index, peerServer(qemu).index, vmIndex);
        }
        checkNoAcknowledgedWriteLost(qemu.replicaId(), diskServerIndex(qemu), "sends traffic");
        boolean hasNewWrites =
                world.diskCopies.hasUnacknowledgedWrites(diskServerIndex(qemu), vmIndex);
        world.diskCopies.acknowledgeWrites(diskServerIndex(qemu), vmIndex);
        if (hasNewWrites && world.config.allowsDamage()) {
            world.vmCopies
                    .get(vmIndex)
                    .acknowledgeWrite(server -> !world.diskCopies.isStale(server, vmIndex));
        }
    }

    private int diskServerIndex(QemuModel qemu) {
        return qemu.role() instanceof QemuRole.BorrowingDisks
                ? peerServer(qemu).index
                : localServer.index;
    }

    void checkNoAcknowledgedWriteLost(ReplicaId replicaId, String action) {
        checkNoAcknowledgedWriteLost(replicaId, localServer.index, action);
    }

    private void checkNoAcknowledgedWriteLost(ReplicaId replicaId, int serverIndex, String action) {
        if (world.diskCopies.isStale(serverIndex, world.config.vmIndex(replicaId.vm()))) {
            throw new InvariantViolationException(
                    "%s %s without an acknowledged write".formatted(replicaId, action));
        }
    }

    /** Models COLO's cleanup, which releases the primary's buffered output. */
    void flushBufferedOutput(QemuModel qemu) {
        int vmIndex = world.config.vmIndex(qemu.replicaId().vm());
        if (qemu.role().isLockstepPrimary()
                && !qemu.isSuspendedOrPaused()
                && qemu.outputOpenUntil() > localServer.clock(world)
                && world.diskCopies.hasUnacknowledgedWrites(localServer.index, vmIndex)) {
            Invariants.checkOutputAllowed(world, localServer, qemu);
            world.diskCopies.acknowledgeWrites(localServer.index, vmIndex);
        }
    }

    // Hypervisor operations

    /** Starts a secondary. See {@link HypervisorModel#complete} for the outcomes. */
    void prepareSecondary(PendingWork.PrepareSecondary work, int outcome) {
        var replicaId = work.replicaId();
        localServer.pendingWork.remove(work);
        int leaseExpiry = localServer.leaseExpiryFor(world, replicaId);
        var address = addressFor(work.purpose());
        var existingQemu = localServer.hypervisor.find(replicaId);
        if (existingQemu != null) {
            repurposeMirror(existingQemu, work);
            report(new ReplicaInput.SecondaryPrepared(replicaId, work.primary(), address));
        } else if (outcome == 1 || leaseExpiry <= localServer.clock(world)) {
            report(new ReplicaInput.StartFailed(replicaId, "simulated failure", true, true));
        } else if (localServer.hypervisor.hasNewerEpoch(replicaId)) {
            report(
                    new ReplicaInput.StartFailed(
                            replicaId, "a replica with a newer epoch exists", true, false));
        } else {
            localServer.hypervisor.killUpToEpoch(world, replicaId.vm(), replicaId.epoch());
            var copySync = CopySyncModel.of(world, work.primary(), replicaId);
            copySync.ifPresent(CopySyncModel::setAsideDisownedTarget);
            claimDirectory(replicaId);
            if (world.config.hasPairs()
                    && !world.diskCopies.tryResetForSync(
                            localServer.index,
                            world.config.vmIndex(replicaId.vm()),
                            replicaId.epoch())) {
                report(
                        new ReplicaInput.StartFailed(
                                replicaId, "the disks are already synced", true, true));
                return;
            }
            copySync.ifPresent(sync -> sync.prepareTarget(replicaId, work.expectedCopy()));
            if (!world.config.isEnabled(Rule.EPOCH_FILE_AFTER_COMMIT)) {
                SharedDiskPauseModel.writeEpochFile(world, replicaId);
            }
            var role = PendingWork.initialTargetRole(work.purpose(), work.primary());
            qemus.add(QemuModel.awaitingSync(replicaId, outcome == 2, leaseExpiry, role));
            report(
                    outcome == 2
                            ? new ReplicaInput.StartFailed(
                                    replicaId, "no answer in time", true, true)
                            : new ReplicaInput.SecondaryPrepared(
                                    replicaId, work.primary(), address));
        }
    }

    /** Turns a mirror into a migration target, or back. */
    private void repurposeMirror(QemuModel existingQemu, PendingWork.PrepareSecondary work) {
        var primary = work.primary();
        if (work.purpose() == PairPurpose.MIGRATION
                && existingQemu.role().equals(new QemuRole.Mirror(primary))) {
            updateQemu(existingQemu.withRole(new QemuRole.MirrorAwaitingGuest(primary)));
        } else if (work.purpose() == PairPurpose.MIRROR
                && (existingQemu.role().equals(new QemuRole.MirrorAwaitingGuest(primary))
                        || existingQemu.role().equals(new QemuRole.MigrationReceived(primary)))) {
            updateQemu(existingQemu.withRole(new QemuRole.Mirror(primary)));
        }
    }

    /** Does nothing once the guest's memory has been sent. */
    void cancelMigrationToDiskLender(ReplicaId replicaId, ReplicaId diskLender) {
        var qemu = localServer.hypervisor.find(replicaId);
        var migration = new PendingWork.Sync(replicaId, diskLender, PairPurpose.MIGRATION, false);
        if (qemu != null
                && qemu.role() instanceof QemuRole.BorrowingDisks
                && localServer.pendingWork.remove(migration)) {
            localServer.pendingWork.add(
                    new PendingWork.NotifyReplica(
                            new ReplicaInput.SyncFailed(replicaId, diskLender, "canceled", true)));
        }
    }

    /**
     * Migrates a guest to the server whose disks it uses. With outcome 2, the target receives the
     * guest, but the source sees a failure and keeps running.
     */
    private void migrateToDiskLender(PendingWork.Sync work, QemuModel qemu, int outcome) {
        var peer = canReach(work.secondary()) ? findOnAnyServer(work.secondary()) : null;
        boolean isTargetReady =
                peer != null
                        && !peer.isSuspendedOrPaused()
                        && !qemu.isSuspendedOrPaused()
                        && peer.role().equals(new QemuRole.MirrorAwaitingGuest(work.replicaId()));
        if (peer != null
                && isTargetReady
                && outcome != 1
                && qemu.role() instanceof QemuRole.BorrowingDisks) {
            serverOf(work.secondary())
                    .hypervisor
                    .update(peer.withRole(new QemuRole.MigrationReceived(work.replicaId())));
            if (outcome == 0) {
                updateQemu(qemu.withRole(new QemuRole.MigratedToDiskLender(work.secondary())));
            }
        }
        localServer.pendingWork.remove(work);
        var updatedQemu = Objects.requireNonNull(localServer.hypervisor.find(work.replicaId()));
        report(
                updatedQemu.role() instanceof QemuRole.MigratedToDiskLender
                        ? new ReplicaInput.SyncCompleted(
                                work.replicaId(), work.secondary(), List.of())
                        : new ReplicaInput.SyncFailed(
                                work.replicaId(),
                                work.secondary(),
                                "the sync was interrupted",
                                true));
    }

    /**
     * Performs the next stage of a sync. Outcome 1 is a failure, and 2 is a failure that cannot be
     * undone.
     */
    void advanceSync(PendingWork.Sync work, int outcome) {
        var qemu = localServer.hypervisor.find(work.replicaId());
        if (qemu == null) {
            failSync(work, null, true);
        } else if (qemu.role() instanceof QemuRole.BorrowingDisks
                || qemu.role() instanceof QemuRole.MigratedToDiskLender) {
            migrateToDiskLender(work, qemu, outcome);
        } else if (qemu.role().isSyncedWith(work.secondary())) {
            localServer.pendingWork.remove(work);
            report(new ReplicaInput.SyncCompleted(work.replicaId(), work.secondary(), List.of()));
        } else if (outcome == 2 || qemu.isSuspendedOrPaused()) {
            boolean hasSyncStarted = work.started() || qemu.role().peer().isPresent();
            failSync(
                    work,
                    hasSyncStarted
                            ? null
                            : qemu.withRole(new QemuRole.SyncSource(work.secondary())),
                    false);
        } else if (outcome == 1) {
            failSync(work, asStandalone(qemu), true);
        } else if (!work.started()) {
            startSync(work, asStandalone(qemu));
        } else if (qemu.role().equals(work.sourceRoleBeforeConfirmation())) {
            completeSync(work, qemu);
        } else {
            finishCopy(work, qemu);
        }
    }

    private void claimDirectory(ReplicaId target) {
        int vm = world.config.vmIndex(target.vm());
        if (world.config.hasPairs() && world.journal.vmState(vm) instanceof VmState.Present state) {
            world.diskCopies.claimDirectory(
                    localServer.index,
                    vm,
                    target.epoch(),
                    epoch ->
                            state.vm().diskHistory().ownsDisksOfEpoch(epoch)
                                    || !world.config.isEnabled(Rule.DISOWN_OTHER_COPIES));
        }
    }

    private static QemuModel asStandalone(QemuModel qemu) {
        return qemu.withRole(QemuRole.ALONE).withOutputBlocked(false);
    }

    private void startSync(PendingWork.Sync work, QemuModel qemu) {
        boolean hasLease =
                localServer.leaseExpiryFor(world, work.replicaId()) > localServer.clock(world);
        if (!hasLease
                || !isSecondaryReady(work)
                || !copiesAllow(
                        work, sync -> sync.tryBeginWrites(work.replicaId(), work.secondary()))) {
            failSync(work, qemu, true);
            return;
        }
        world.diskCopies.beginSyncWrites(
                serverOf(work.secondary()).index,
                world.config.vmIndex(work.replicaId().vm()),
                world.config.isEnabled(Rule.INCOMPLETE_BEFORE_WRITE));
        updateQemu(qemu.withRole(new QemuRole.SyncSource(work.secondary())));
        localServer.pendingWork.remove(new PendingWork.UndoSync(work.replicaId()));
        localServer.pendingWork.set(localServer.pendingWork.indexOf(work), work.asStarted());
        report(
                new ReplicaInput.SyncProgressed(
                        work.replicaId(), work.secondary(), SyncStage.MEMORY, 0));
    }

    private boolean copiesAllow(PendingWork.Sync work, Predicate<CopySyncModel> stage) {
        return CopySyncModel.of(world, work.replicaId(), work.secondary()).stream().allMatch(stage);
    }

    private void endSuspicion(ReplicaId replicaId) {
        CopyCheckModel.of(world, replicaId).ifPresent(CopyCheckModel::endSuspicion);
    }

    private boolean isSecondaryReady(PendingWork.Sync work) {
        var peer = canReach(work.secondary()) ? findOnAnyServer(work.secondary()) : null;
        return peer != null
                && !peer.isSuspendedOrPaused()
                && !peer.starting()
                && peer.role().equals(work.expectedTargetRole());
    }

    /**
     * Finishes copying, after which both servers have the same state. Without {@link
     * Rule#DISK_SYNC_BEFORE_LOCKSTEP}, the disks are left unsynced.
     */
    private void finishCopy(PendingWork.Sync work, QemuModel qemu) {
        if (!isSecondaryReady(work) || !copiesAllow(work, CopySyncModel::tryFinishWrites)) {
            failSync(work, asStandalone(qemu), true);
            return;
        }
        var secondaryServer = serverOf(work.secondary());
        int vmIndex = world.config.vmIndex(work.replicaId().vm());
        if (world.config.hasPairs() && world.config.isEnabled(Rule.DISK_SYNC_BEFORE_LOCKSTEP)) {
            world.diskCopies.sync(localServer.index, secondaryServer.index, vmIndex);
        }
        updateQemu(qemu.withRole(work.sourceRoleBeforeConfirmation()));
        if (work.purpose() == PairPurpose.MIRROR) {
            return;
        }
        secondaryServer.hypervisor.update(
                Objects.requireNonNull(findOnAnyServer(work.secondary()))
                        .withRole(
                                work.purpose() == PairPurpose.MIGRATION
                                        ? new QemuRole.MigrationReceived(work.replicaId())
                                        : new QemuRole.UnconfirmedSecondary(work.replicaId())));
    }

    private boolean detectLockstep(ReplicaId replicaId) {
        var qemu = localServer.hypervisor.find(replicaId);
        if (qemu == null
                || !(qemu.role() instanceof QemuRole.UnconfirmedSecondary(var primary))
                || qemu.isSuspendedOrPaused()
                || !world.isRunning(localServer.nodeIndex())) {
            return false;
        }
        updateQemu(qemu.withRole(new QemuRole.Secondary(primary)));
        int vmIndex = world.config.vmIndex(replicaId.vm());
        // A converted mirror was not compared.
        if (world.diskCopies.isIncomplete(localServer.index, vmIndex)) {
            world.diskCopies.markSynced(localServer.index, vmIndex, replicaId.epoch());
            endSuspicion(replicaId);
        }
        return true;
    }

    /** Returns whether the secondary should keep waiting, because its sync may still complete. */
    boolean isAwaitingSync(PendingWork.AwaitSync work) {
        var qemu = localServer.hypervisor.find(work.replicaId());
        return qemu != null
                && (qemu.role().equals(new QemuRole.SyncTarget(work.primary()))
                        || qemu.role().equals(new QemuRole.UnconfirmedSecondary(work.primary()))
                        || (qemu.role().equals(new QemuRole.Mirror(work.primary()))
                                && !canReachNode(work.primary())));
    }

    private boolean canReachNode(ReplicaId replicaId) {
        return canReach(replicaId) && world.isRunning(serverOf(replicaId).nodeIndex());
    }

    /** Reports that the secondary is in sync, unless its role has changed. */
    void reportSyncStatus(PendingWork.AwaitSync work, int outcome) {
        var qemu = localServer.hypervisor.find(work.replicaId());
        if (outcome != 0 || qemu == null) {
            return;
        }
        if (qemu.role().equals(new QemuRole.Mirror(work.primary()))
                || qemu.role().equals(new QemuRole.MigrationReceived(work.primary()))) {
            world.diskCopies.markSynced(
                    localServer.index,
                    world.config.vmIndex(work.replicaId().vm()),
                    work.replicaId().epoch());
            endSuspicion(work.replicaId());
            report(new ReplicaInput.SecondaryInSync(work.replicaId(), work.primary()));
        } else if (qemu.role().equals(new QemuRole.Secondary(work.primary()))) {
            report(new ReplicaInput.SecondaryInSync(work.replicaId(), work.primary()));
        }
    }

    private void completeSync(PendingWork.Sync work, QemuModel qemu) {
        // Only lockstep needs this connection check. A mirror cannot miss any writes from this
        // stage on, because writes block while the mirror is unreachable.
        if ((work.purpose() == PairPurpose.LOCKSTEP && !isConnected(qemu))
                || !localServer.exemptions.tryEnd(world, qemu, work.secondary())) {
            failSync(work, asStandalone(qemu), true);
            return;
        }
        var rearmed = Objects.requireNonNull(localServer.hypervisor.find(work.replicaId()));
        updateQemu(rearmed.withRole(work.sourceRoleAfterConfirmation()));
        endSuspicion(work.replicaId());
        localServer.pendingWork.remove(work);
        report(new ReplicaInput.SyncCompleted(work.replicaId(), work.secondary(), List.of()));
    }

    /**
     * Reports a failed sync.
     *
     * @param updatedQemu the replica's new state, or null to leave it unchanged
     */
    private void failSync(
            PendingWork.Sync work, @Nullable QemuModel updatedQemu, boolean rolledBack) {
        localServer.pendingWork.remove(work);
        if (updatedQemu != null) {
            updateQemu(updatedQemu);
        }
        report(
                new ReplicaInput.SyncFailed(
                        work.replicaId(),
                        work.secondary(),
                        "the sync was interrupted",
                        rolledBack));
    }

    /** Switches the guest from the local disk to its mirror. */
    void borrowMirrorDisks(PendingWork.BorrowDisks work, int outcome) {
        var qemu = localServer.hypervisor.find(work.replicaId());
        if (qemu != null
                && outcome == 0
                && !qemu.isSuspendedOrPaused()
                && qemu.role().equals(new QemuRole.Mirrored(work.mirror(), false))
                && new MirrorModel(world, localServer).canReachMirror(qemu)) {
            borrowMirrorDisks(qemu);
            qemu = localServer.hypervisor.find(work.replicaId());
        }
        boolean isBorrowingDisks =
                qemu != null
                        && qemu.role() instanceof QemuRole.BorrowingDisks(var diskLender, _)
                        && diskLender.equals(work.mirror());
        report(
                isBorrowingDisks
                        ? new ReplicaInput.DisksBorrowed(work.replicaId(), work.mirror())
                        : new ReplicaInput.DiskBorrowingFailed(
                                work.replicaId(), work.mirror(), "simulated failure"));
    }

    private void borrowMirrorDisks(QemuModel qemu) {
        updateQemu(
                qemu.withRole(
                        new QemuRole.BorrowingDisks(qemu.role().peer().orElseThrow(), false)));
    }

    /**
     * If {@link Rule#MARK_FAILED_DISK_OUTDATED_FIRST} is disabled, the guest wrongly switches to
     * its mirror without waiting for the journal.
     */
    void onDiskFailure(QemuModel qemu) {
        if (qemu.role() instanceof QemuRole.Mirrored
                && !world.config.isEnabled(Rule.MARK_FAILED_DISK_OUTDATED_FIRST)) {
            borrowMirrorDisks(qemu);
        }
    }

    /** Undoes a sync that an earlier node process left unfinished. */
    void undoSync(PendingWork.UndoSync work, int outcome) {
        localServer.pendingWork.remove(work);
        var qemu = localServer.hypervisor.find(work.replicaId());
        if (qemu != null
                && outcome == 0
                && !qemu.isSuspendedOrPaused()
                && (qemu.role() instanceof QemuRole.SyncSource
                        || qemu.role() instanceof QemuRole.UnconfirmedMirrored
                        || qemu.role() instanceof QemuRole.UnconfirmedMigrationSent
                        || qemu.role().isLockstepPrimary())) {
            updateQemu(asStandalone(qemu));
        }
    }

    void goSolo(PendingWork.GoSolo work, int outcome) {
        var replicaId = work.replicaId();
        // Going solo cancels any sync in progress.
        localServer.pendingWork.removeIf(pending ->
                (pending instanceof PendingWork.Sync sync && sync.replicaId().equals(replicaId))
                        || (pending instanceof PendingWork.Convert convert
                                && convert.step().replicaId().equals(replicaId)));
        var qemu = localServer.hypervisor.find(replicaId);
        if (qemu != null && !qemu.role().involves(work.loser())) {
            completeGoSolo(work);
            return;
        }
        int leaseExpiry = leaseExpiryForSolo(replicaId);
        if (qemu == null
                || outcome != 0
                || qemu.isSuspendedOrPaused()
                || leaseExpiry <= localServer.clock(world)
                || qemu.role().hasNoGuest()
                || (qemu.role() instanceof QemuRole.MigrationReceived
                        && !tryLockSharedDisk(replicaId))) {
            localServer.pendingWork.remove(work);
            report(new ReplicaInput.GoSoloFailed(replicaId, work.loser(), "simulated failure"));
            return;
        }
        advanceGoSolo(work, qemu.extendedByLeaseGrant(leaseExpiry));
    }

    private boolean tryLockSharedDisk(ReplicaId replicaId) {
        SharedDiskPauseModel.writeEpochFile(world, replicaId);
        return !world.isDiskLockedElsewhere(localServer, replicaId.vm());
    }

    private int leaseExpiryForSolo(ReplicaId replicaId) {
        return world.config.isEnabled(Rule.LEASE_BEFORE_SOLO)
                ? localServer.leaseExpiryFor(world, replicaId)
                : localServer.clock(world) + localServer.leaseTicks;
    }

    private void advanceGoSolo(PendingWork.GoSolo work, QemuModel qemu) {
        int vmIndex = world.config.vmIndex(work.replicaId().vm());
        if (qemu.role() instanceof QemuRole.TakingOver) {
            world.diskCopies.mergeOverlay(localServer.index, vmIndex);
            updateQemu(asStandalone(qemu));
            completeGoSolo(work);
            return;
        }
        checkNoAcknowledgedWriteLost(work.replicaId(), "goes solo");
        if (qemu.role().isLockstepSecondary()) {
            world.diskCopies.takeOver(localServer.index, vmIndex);
            updateQemu(
                    qemu.withRole(new QemuRole.TakingOver(work.loser())).withOutputBlocked(false));
        } else {
            updateQemu(asStandalone(qemu));
            completeGoSolo(work);
        }
    }

    private void completeGoSolo(PendingWork.GoSolo work) {
        localServer.pendingWork.remove(work);
        report(new ReplicaInput.WentSolo(work.replicaId(), work.loser(), List.of()));
    }

    // Failure detection

    /**
     * Checks for a lost peer, a hung QEMU and the start of lockstep. Returns whether any of these
     * was detected.
     */
    boolean checkReplication(QemuModel qemu, boolean spuriousFailure) {
        if (qemu.role() instanceof QemuRole.UnconfirmedSecondary) {
            return detectLockstep(qemu.replicaId());
        }
        if (qemu.role() instanceof QemuRole.Mirrored
                || qemu.role() instanceof QemuRole.BorrowingDisks) {
            return new MirrorModel(world, localServer)
                    .reportMirrorLossIfUnreachable(qemu, spuriousFailure);
        }
        if (!qemu.role().isLockstepConfirmed() || localServer.hasProblem(qemu.replicaId())) {
            return false;
        }
        if (qemu.isSuspendedOrPaused()) {
            report(
                    new ReplicaInput.ProblemDetected(
                            qemu.replicaId(),
                            new VmInput.ReplicaHung(qemu.replicaId(), "no answer")));
            return true;
        }
        if (!spuriousFailure && isConnected(qemu)) {
            return false;
        }
        onPeerLost(qemu.replicaId(), qemu.role().peer().orElseThrow());
        return true;
    }

    /**
     * Handles a lockstep replica that resumes after a pause, during which its peer may have taken
     * over. With {@link Rule#BLOCK_OUTPUT_BEFORE_RESUME}, the replica treats its peer as lost and
     * blocks its own output.
     */
    void onResumed(QemuModel qemu) {
        if (qemu.role().isLockstepConfirmed()
                && world.config.isEnabled(Rule.BLOCK_OUTPUT_BEFORE_RESUME)) {
            onPeerLost(qemu.replicaId(), qemu.role().peer().orElseThrow());
        }
    }

    /**
     * Blocks the replica's output and reports the loss. The VM's supervisor then decides which
     * replica continues.
     */
    void onPeerLost(ReplicaId replicaId, ReplicaId peer) {
        var qemu = localServer.hypervisor.find(replicaId);
        if (qemu != null
                && qemu.role().isLockstepConfirmed()
                && world.config.isEnabled(Rule.PRIMARY_WAITS_AFTER_PEER_LOSS)) {
            updateQemu(qemu.withOutputBlocked(true));
        }
        if (qemu != null && qemu.role() instanceof QemuRole.Mirrored(var secondary, _)) {
            updateQemu(qemu.withRole(new QemuRole.Mirrored(secondary, true)));
        }
        if (qemu != null && qemu.role() instanceof QemuRole.BorrowingDisks(var diskLender, _)) {
            updateQemu(qemu.withRole(new QemuRole.BorrowingDisks(diskLender, true)));
        }
        report(
                new ReplicaInput.ProblemDetected(
                        replicaId,
                        new VmInput.PeerLost(replicaId, peer, "the peer is unreachable")));
    }

    private void updateQemu(QemuModel qemu) {
        localServer.hypervisor.update(qemu);
    }

    private void report(ReplicaInput input) {
        localServer.onReplicaInput(world, input);
    }
}
