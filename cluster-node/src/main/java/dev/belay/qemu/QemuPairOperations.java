package dev.belay.qemu;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.lockstep.LockstepRepairs;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.SyncTicket;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.PairOperations;
import dev.belay.replica.PairRole;
import dev.belay.replica.UnreportedFailureException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@link PairOperations} for QEMU. A pair consists of two replicas (processes) of one VM
 * on different servers, and is used for lockstep, disk mirroring or live migration. When a pair
 * splits, one replica (the winner) "goes solo": it continues without the other (the loser).
 *
 * <p>Lockstep replicas vouch for each other: each confirms that the pair is intact, which lets its
 * peer keep running without a lease.
 */
final class QemuPairOperations implements PairOperations {
    private static final Logger log = LoggerFactory.getLogger(QemuPairOperations.class);
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(2);

    private final HypervisorContext context;

    private final QemuProber prober;
    private final ReplicaLauncher launcher;
    private final PairRegistry pairs;
    private final PairSyncManager syncManager;
    private final SoloTransition soloTransition;
    private final MirrorConverter mirrorConverter;
    private final PrimaryConverter primaryConverter;

    QemuPairOperations(
            HypervisorContext context,
            QemuProber prober,
            ReplicaLauncher launcher,
            PairRegistry pairs,
            PairSyncManager syncManager) {
        this.context = context;
        this.prober = prober;
        this.launcher = launcher;
        this.pairs = pairs;
        this.syncManager = syncManager;
        this.soloTransition =
                new SoloTransition(
                        context.settings(),
                        context.packetFilter(),
                        pairs,
                        syncManager,
                        context.leases()::requireValidDeadline);
        this.mirrorConverter = new MirrorConverter(context, launcher, pairs);
        this.primaryConverter =
                new PrimaryConverter(
                        context.settings(), context.packetFilter(), pairs, soloTransition);
    }

    @Override
    public CompletionStage<PairAddress> prepareSecondary(
            ReplicaId secondary,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec requestedSpec,
            DiskHistory diskHistory) {
        var spec = context.images().paths().resolve(requestedSpec);
        return launcher.submit(
                "prepare " + secondary,
                secondary,
                attempt -> {
                    if (purpose != PairPurpose.MIRROR
                            && context.replicas().find(secondary).isEmpty()) {
                        context.specCheck()
                                .requireRunnable(
                                        context.diskCopies()
                                                .withoutUnneededImages(
                                                        context.images()
                                                                .paths()
                                                                .resolve(
                                                                        diskHistory
                                                                                .withoutUnneededImages(
                                                                                        spec))));
                        requireLockstepSupport(spec, purpose);
                    }
                    // A mirror consists only of a storage daemon, so it has no NICs.
                    var taps =
                            purpose == PairPurpose.MIRROR
                                    ? List.<String>of()
                                    : context.tapNames().taps(spec);
                    var replica =
                            launcher.start(
                                    attempt,
                                    spec,
                                    taps,
                                    () -> context.installations().forPeerOf(primary, purpose, spec),
                                    startSequence ->
                                            startSequence.runAsSecondary(
                                                    purpose,
                                                    primary,
                                                    diskHistory,
                                                    () -> pairs.requireResponsiveDisk(spec)));
                    if (replica.status().pairRole() instanceof PairRole.Alone) {
                        pairs.reattach(replica);
                    }
                    var mirrorToRepurpose =
                            pairs.find(secondary)
                                    .filter(member ->
                                            member.state().stage() == PairState.Stage.MIRRORING
                                                    && member.state().secondaryAddress().purpose()
                                                            != purpose);
                    if (mirrorToRepurpose.isPresent()) {
                        repurposeMirror(mirrorToRepurpose.get(), primary, purpose, spec, attempt);
                    }
                    return pairs.secondaryAddress(secondary);
                });
    }

    private void requireLockstepSupport(VmSpec spec, PairPurpose purpose) {
        if (purpose == PairPurpose.LOCKSTEP) {
            prober.vmSpecificLockstepProblem(spec)
                    .ifPresent(reason -> {
                        throw new HypervisorException(reason + ".", true).withGuestNeverRan();
                    });
        }
    }

    /**
     * Turns a mirror into a migration target, or back into a plain mirror. The mirror cannot simply
     * be replaced, because the migrating guest may be running on ("borrowing") its disks.
     */
    private void repurposeMirror(
            PairMember mirror,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec currentSpec,
            ReplicaLauncher.StartAttempt attempt)
            throws IOException {
        var replica = mirror.replica();
        if (purpose == PairPurpose.MIGRATION) {
            // The VM's ISOs, bridges and VLANs may have changed since the mirror was created.
            var spec = replica.spec().withCdroms(currentSpec.cdroms()).withNics(currentSpec.nics());
            context.specCheck().requireRunnable(context.diskCopies().withoutUnneededImages(spec));
            replica.saveManifest(replica.manifest().withSpec(spec));
            // The other copy's disk has failed, so it may differ anywhere when it returns.
            boolean isLost = replica.copy().checkNow().verdict().isLost();
            for (var map : ChangeTracker.mapsOf(context.settings(), spec).values()) {
                if (isLost) {
                    map.delete();
                } else {
                    map.forgetPoints();
                }
            }
            mirror.setSecondaryAddress(
                    launcher.newStartSequence(
                                    replica,
                                    attempt,
                                    context.installations().forPeerOf(primary, purpose, spec))
                            .startQemuOnMirror(purpose, context.tapNames().taps(spec)));
        } else {
            // Terminate the target QEMU before storing the new address. Once that address is
            // stored, the replica counts as a plain mirror, and nothing would clean up a leftover
            // QEMU.
            replica.removeMigrationTarget();
            mirror.setSecondaryAddress(
                    PairAddress.forMirror(
                            context.settings().nbdAddress(), replica.manifest().nbdPort()));
        }
    }

    @Override
    public CompletionStage<List<Timing>> sync(
            ReplicaId primary,
            ReplicaId secondary,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progressListener) {
        syncManager
                .tryRegister(primary, secondary)
                .ifPresent(sync -> submit(sync, () -> runSync(sync, address, progressListener)));
        return syncManager.resultOf(secondary);
    }

    private void submit(PairSyncManager.Sync sync, VmWorkQueue.Task<List<Timing>> work) {
        context.workQueue()
                .submit("sync " + sync.primary(), sync.primary().vm(), work)
                .whenComplete((timings, failure) -> {
                    if (failure == null) {
                        sync.result().complete(timings);
                    } else {
                        sync.result().completeExceptionally(failure);
                    }
                });
    }

    @Override
    public CompletionStage<PairAddress> prepareConversion(VmAction.PrepareConversion command) {
        var spec = context.images().paths().resolve(command.spec());
        return launcher.submit(
                "convert " + command.replicaId(),
                command.replicaId(),
                attempt -> {
                    requireLockstepSupport(spec, command.purpose());
                    return mirrorConverter.prepare(command, spec, attempt);
                });
    }

    @Override
    public CompletionStage<Void> convert(
            VmAction.StartConversion command, BiConsumer<SyncStage, Integer> progressListener) {
        var sync = syncManager.registerConversion(command.replicaId(), command.peer());
        submit(
                sync,
                () -> {
                    try {
                        return runConversion(command, sync, progressListener);
                    } catch (IOException | RuntimeException e) {
                        // A reported failure would outdate the mirror in favor of a dead guest.
                        if (command.address().isMirror()
                                && !command.copiesToNewMirror()
                                && hasExited(command.replicaId(), e)) {
                            throw new UnreportedFailureException("QEMU has exited");
                        }
                        throw e;
                    }
                });
        return sync.result()
                .thenAccept(timings ->
                        log.info(
                                "{} has done its part of conversion {}: {}",
                                command.replicaId(),
                                command.conversion(),
                                timings));
    }

    private List<Timing> runConversion(
            VmAction.StartConversion command,
            PairSyncManager.Sync sync,
            BiConsumer<SyncStage, Integer> progressListener)
            throws IOException {
        var replica = context.replicas().requireRunning(command.replicaId());
        var address = command.address();
        requireTransferable(replica, command.peer(), address);
        new ReplicaAccess(context.settings(), replica).allowPeer(address);
        try (var ticket = SyncTicket.of(context.bulkQueue(), replica.spec(), address.purpose())) {
            return syncManager.withContext(
                    sync,
                    address,
                    ticket,
                    progressListener,
                    syncContext -> primaryConverter.run(command, sync, syncContext));
        }
    }

    /** QEMU's connection closes shortly before its exit is noticed. */
    private boolean hasExited(ReplicaId replicaId, Exception failure) {
        boolean isDisconnected =
                failure instanceof QmpException qmp
                        && (qmp.kind() == QmpException.Kind.LOST
                                || qmp.kind() == QmpException.Kind.NOT_SENT);
        return Await.until(
                isDisconnected ? EXIT_TIMEOUT : Duration.ZERO,
                () -> context.replicas().find(replicaId).filter(Replica::isRunning).isEmpty());
    }

    private void requireTransferable(Replica replica, ReplicaId secondary, PairAddress address)
            throws IOException {
        if (address.isMirror()) {
            return;
        }
        requireLockstepSupport(replica.spec(), address.purpose());
        if (address.purpose() == PairPurpose.LOCKSTEP) {
            LockstepRepairs.requireFlashRepairIfNeeded(replica);
        }
        replica.cdDrives()
                .replicationObstacle()
                .or(replica.libvirt()::externalChangeWarning)
                .ifPresent(reason -> {
                    // The running guest differs from its specification, so a secondary built
                    // from the specification would not match it.
                    throw new HypervisorException(reason, false);
                });
        if (replica.spec().adopted().isEmpty()) {
            prober.requireCompatibleWithSecondary(replica, secondary, address.purpose());
        }
    }

    private List<Timing> runSync(
            PairSyncManager.Sync sync,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progressListener)
            throws IOException {
        var replica = context.replicas().requireRunning(sync.primary());
        requireTransferable(replica, sync.secondary(), address);
        var access = new ReplicaAccess(context.settings(), replica);
        access.allowPeer(address);
        try (var queueTicket =
                SyncTicket.of(context.bulkQueue(), replica.spec(), address.purpose())) {
            return syncManager.run(sync, replica, address, queueTicket, progressListener);
        } finally {
            if (pairs.find(replica.replicaId()).isEmpty()) {
                access.revokePeerAccess();
            }
        }
    }

    @Override
    public CompletionStage<Void> awaitSync(ReplicaId secondary, ReplicaId primary) {
        if (!mirrorConverter.hasUnusedQemu(secondary)) {
            return pairs.confirmSync(secondary, primary);
        }
        return context.workQueue()
                .submitVoid(
                        "remove the QEMU of " + secondary,
                        secondary.vm(),
                        () -> mirrorConverter.removeUnusedQemu(secondary))
                .thenCompose(_ -> pairs.confirmSync(secondary, primary));
    }

    @Override
    public CompletionStage<List<Timing>> goSolo(ReplicaId winner, ReplicaId loser) {
        syncManager.abort(loser);
        syncManager.abortConversion(winner);
        pairs.find(winner).ifPresent(member -> member.interruptConversionWith(loser));
        return context.workQueue()
                .submit(
                        "switch to standalone operation for " + winner,
                        winner.vm(),
                        () -> {
                            context.replicas().requireRunning(winner);
                            return soloTransition.goSolo(winner, loser);
                        });
    }

    @Override
    public CompletionStage<Void> borrowDisks(ReplicaId primary, ReplicaId mirror) {
        if (pairs.find(primary).filter(PairMember::isBorrowingMirrorDisks).isPresent()) {
            syncManager.abort(mirror);
        }
        return context.workQueue()
                .submitVoid(
                        "switch " + primary + " to the disks of " + mirror,
                        primary.vm(),
                        () -> {
                            context.replicas().requireRunning(primary);
                            pairs.borrowDisks(primary, mirror);
                        });
    }

    @Override
    public void holdCheckpoints(ReplicaId primary, Runnable onHeld) {
        Thread.ofVirtual()
                .name("hold-" + primary.vm())
                .start(() ->
                        pairs.find(primary)
                                .filter(member -> member.relay().holdCheckpoints())
                                .ifPresent(_ -> onHeld.run()));
    }

    @Override
    public boolean onPeerSilent(ReplicaId replicaId) {
        return pairs.onPeerSilent(replicaId);
    }

    @Override
    public void onCoordinatorContact(ReplicaId replicaId) {
        pairs.find(replicaId).ifPresent(PairMember::recordCoordinatorContact);
        if (!tapsWithOutdatedRules(replicaId).isEmpty()) {
            context.workQueue()
                    .submitVoid(
                            "update the packet filter of " + replicaId,
                            replicaId.vm(),
                            () ->
                                    context.packetFilter()
                                            .updateRules(tapsWithOutdatedRules(replicaId)))
                    .whenComplete((_, failure) -> {
                        if (failure != null) {
                            log.warn("Packet filter update failed; retrying shortly", failure);
                        }
                    });
        }
    }

    /** A lockstep pair that Belay 0.3.0 has set up needs its old rules until it is dissolved. */
    private List<String> tapsWithOutdatedRules(ReplicaId replicaId) {
        return context.replicas().find(replicaId).stream()
                .filter(replica -> replica.isRunning() && !pairs.isLockstepMember(replicaId))
                .flatMap(replica -> replica.taps().stream())
                .filter(tap -> !context.packetFilter().isInstalled(tap))
                .toList();
    }

    @Override
    public void onLockstepCommitted(ReplicaId replicaId, ReplicaId peer) {
        pairs.find(replicaId)
                .map(PairMember::vouching)
                .filter(vouching -> vouching.tryBeginRecordingCommit(peer))
                .ifPresent(vouching ->
                        context.workQueue()
                                .submitVoid(
                                        "record that " + replicaId + " is in lockstep",
                                        replicaId.vm(),
                                        vouching::recordCommit)
                                .whenComplete((_, _) -> vouching.endRecordingCommit()));
    }

    @Override
    public boolean isClaimingOnFaultyDisk(ReplicaId replicaId) {
        return pairs.find(replicaId).filter(PairMember::isClaimingOnFaultyDisk).isPresent();
    }

    @Override
    public boolean isPaused(ReplicaId replicaId) {
        return context.replicas()
                .find(replicaId)
                .filter(localReplica -> localReplica.watchdogs().isPaused())
                .isPresent();
    }

    @Override
    public boolean vouchesFor(ReplicaId replicaId, ReplicaId peer) {
        return !context.leases().hasIncarnationEnded(replicaId.incarnation())
                && pairs.find(replicaId)
                        .filter(member -> member.vouching().canVouchFor(peer))
                        .isPresent();
    }

    @Override
    public void onVouchedByPeer(ReplicaId replicaId, ReplicaId peer, long deadline) {
        if (!context.leases().hasIncarnationEnded(replicaId.incarnation())) {
            pairs.find(replicaId)
                    .ifPresent(member -> member.vouching().onVouchedByPeer(peer, deadline));
        }
    }

    @Override
    public void keepAliveForNodeRestart(Incarnation incarnation, Duration extension) {
        if (!context.leases().hasIncarnationEnded(incarnation)) {
            pairs.keepAliveForRestart(incarnation, extension);
        }
    }

    @Override
    public boolean isInRestartGracePeriod(ReplicaId replicaId) {
        return pairs.find(replicaId).filter(PairMember::isKeptAliveForRestart).isPresent();
    }
}
