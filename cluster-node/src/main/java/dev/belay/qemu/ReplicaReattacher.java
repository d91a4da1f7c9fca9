package dev.belay.qemu;

import dev.belay.decision.VmInput.Cause;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.qemu.backup.Backup;
import dev.belay.qemu.mirror.SectorRewriter;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.Manifest.Phase;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.watchdog.DiscoveredWatchdogs;
import dev.belay.qemu.watchdog.WatchdogStatus;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.ReplicaStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Recovers the replicas (VM processes) that an earlier node process left in the run directory. It
 * reattaches to running replicas and cleans up after exited ones. A replica may be paired with one
 * on another server, for disk mirroring, migration or lockstep.
 *
 * <p>Each replica has a watchdog that pauses it when the server's lease expires, so lease renewals
 * must keep reaching the watchdogs during recovery.
 */
final class ReplicaReattacher {
    private static final Logger log = LoggerFactory.getLogger(ReplicaReattacher.class);
    private static final Duration REATTACH_TIMEOUT = Duration.ofSeconds(3);
    private static final Duration CLEANUP_RETRY_INTERVAL = Duration.ofSeconds(2);

    private final HypervisorContext context;
    private final PairRegistry pairs;
    private final PairSyncManager syncManager;

    /**
     * Applies the server's current lease, if any, to the watchdog deadlines of the running
     * replicas.
     */
    private final Consumer<Incarnation> reapplyLease;

    private final Consumer<ReplicaEvent> listener;

    /** Replicas that have exited but whose cleanup has failed so far. */
    private final Map<ReplicaFiles, ReplicaStatus> pendingCleanups = new ConcurrentHashMap<>();

    private volatile List<DiscoveredWatchdogs> discoveredWatchdogs = List.of();

    ReplicaReattacher(
            HypervisorContext context,
            PairRegistry pairs,
            PairSyncManager syncManager,
            Consumer<Incarnation> reapplyLease,
            Consumer<ReplicaEvent> listener) {
        this.context = context;
        this.pairs = pairs;
        this.syncManager = syncManager;
        this.reapplyLease = reapplyLease;
        this.listener = listener;
    }

    Collection<ReplicaStatus> pendingCleanups() {
        return pendingCleanups.values();
    }

    /**
     * Forwards a lease renewal to the replicas' watchdogs while {@link #reattachAll} is running.
     */
    void extendDeadlines(Incarnation incarnation, long deadline) {
        discoveredWatchdogs.forEach(watchdogs -> watchdogs.extendDeadline(incarnation, deadline));
    }

    /**
     * Reattaches or cleans up every replica. All watchdogs start receiving lease renewals before
     * any QEMU is contacted, so one hung replica cannot make the others miss their deadlines.
     */
    List<ReplicaStatus> reattachAll() {
        var allReplicaFiles = ReplicaFiles.listAll(context.settings().runDir());
        discoveredWatchdogs =
                allReplicaFiles.stream()
                        .flatMap(files -> DiscoveredWatchdogs.of(files).stream())
                        .toList();
        try {
            discoveredWatchdogs.stream()
                    .map(DiscoveredWatchdogs::incarnation)
                    .distinct()
                    .forEach(reapplyLease);
            log.info("replicas to reattach: {}", discoveredWatchdogs.size());
            return reattachAll(allReplicaFiles);
        } finally {
            discoveredWatchdogs = List.of();
        }
    }

    private List<ReplicaStatus> reattachAll(List<ReplicaFiles> allReplicaFiles) {
        var statuses = new ArrayList<CompletionStage<Optional<ReplicaStatus>>>();
        for (var files : allReplicaFiles) {
            var liveStatus =
                    readManifest(files).flatMap(manifest -> reattachIfAlive(files, manifest));
            statuses.add(
                    liveStatus.isPresent()
                            ? CompletableFuture.completedFuture(liveStatus)
                            : context.workQueue()
                                    .submit(
                                            "clean up " + files.vm(),
                                            files.vm(),
                                            () -> cleanUpOrScheduleRetry(files)));
        }
        return statuses.stream().flatMap(status -> Await.result(status).stream()).toList();
    }

    private Optional<ReplicaStatus> reattachIfAlive(ReplicaFiles files, Manifest manifest) {
        var registered = context.replicas().find(manifest.replicaId());
        if (registered.isPresent()) {
            return registered.map(Replica::status);
        }
        if (manifest.phase() != Phase.RUNNING
                || !essentialProcess(files, manifest)
                        .map(process -> process.program().isAlive())
                        .orElse(false)) {
            return Optional.empty();
        }
        var replica = new Replica(manifest, files, context.cleaner(), listener);
        context.replicas().add(replica);
        context.packetFilter().reattach(replica.taps());
        var member = reattachPair(replica);
        reapplyLease.accept(replica.replicaId().incarnation());
        log.info("{} is still running; reattaching", replica.replicaId());
        Thread.ofVirtual()
                .name("adopt " + replica.replicaId())
                .start(() -> {
                    replica.leaseExemption().restore(context.packetFilter());
                    if (!replica.manifest().hasAbandonedLocalDisks()) {
                        replica.changes().reattach(context.settings());
                        replica.copy().reattach(context.settings());
                    }
                    replica.connections().reattach(REATTACH_TIMEOUT);
                    resumeAfterInterruptedRepair(replica);
                    new MirrorRings(context, replica).retry();
                    member.filter(pairMember ->
                                    pairMember.state().stage() == PairState.Stage.SYNCING)
                            .ifPresent(this::rollBackInterruptedSync);
                    member.filter(PairMember::isBorrowingMirrorDisks)
                            .ifPresent(this::resumeOnMirrorDisks);
                    // Remove any snapshot left by a backup that was aborted when the earlier node
                    // process exited.
                    Backup.removeStaleSnapshot(
                            replica,
                            () ->
                                    context.vmsInBackupOrResize().contains(replica.replicaId().vm())
                                            || context.siteSessions()
                                                    .isReading(replica.replicaId().vm()));
                });
        return Optional.of(replica.status());
    }

    /**
     * Returns the process that determines whether the replica is alive. For a disk mirror this is
     * always the storage daemon, even if a QEMU has been started beside it as a migration target.
     */
    private static Optional<Manifest.WatchedProcess> essentialProcess(
            ReplicaFiles files, Manifest manifest) {
        try {
            return PairState.read(files)
                            .filter(pairState -> pairState.stage() == PairState.Stage.MIRRORING)
                            .isPresent()
                    ? manifest.storage()
                    : manifest.mainProcess();
        } catch (IOException e) {
            log.warn("{}: cannot read the replication state", manifest.replicaId(), e);
            return manifest.mainProcess();
        }
    }

    private Optional<PairMember> reattachPair(Replica replica) {
        try {
            return pairs.reattach(replica);
        } catch (IOException e) {
            // The replica may be a secondary, which must not send to the network. Block its output
            // until an operator intervenes.
            context.packetFilter().mute(replica.taps());
            log.error(
                    "{}: cannot read the replication state, so its network output is blocked. Stop and start the VM.",
                    replica.replicaId(),
                    e);
            return Optional.empty();
        }
    }

    /**
     * Resumes a guest that uses its mirror's disks in place of its local disks. The earlier node
     * process may have died while switching the guest to those disks.
     */
    private void resumeOnMirrorDisks(PairMember member) {
        member.awaitEndOfPause(() -> {});
        member.awaitQemuConnection();
        try {
            context.workQueue()
                    .runVoidExclusively(member.replica().replicaId().vm(), member::borrowDisks);
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} could not resume on the other server's disks",
                    member.replica().replicaId(),
                    e);
        }
    }

    private void resumeAfterInterruptedRepair(Replica replica) {
        try {
            // QEMU answers no command while its watchdog keeps it paused.
            while (Files.exists(replica.files().repairMarker())
                    && replica.qmp() == null
                    && replica.isRunning()
                    && !replica.isDetached()
                    && Await.sleepMillis(100)) {
                log.debug("{} is still paused for a repair", replica.replicaId());
            }
            if (Files.exists(replica.files().repairMarker())) {
                context.workQueue()
                        .runVoidExclusively(
                                replica.replicaId().vm(),
                                () -> SectorRewriter.resumeIfLeftPaused(replica));
            }
        } catch (IOException | RuntimeException e) {
            log.error(
                    "{} was paused for a repair, and could not be resumed", replica.replicaId(), e);
        }
    }

    /** Rolls back a sync that a node restart interrupted. */
    private void rollBackInterruptedSync(PairMember member) {
        try {
            context.workQueue()
                    .runVoidExclusively(
                            member.replica().replicaId().vm(),
                            () -> syncManager.rollBackIfCurrent(member));
        } catch (IOException | RuntimeException e) {
            log.error(
                    "{}: could not roll back an interrupted sync; will retry on the next command to run standalone",
                    member.replica().replicaId(),
                    e);
        }
    }

    /**
     * Cleans up after a replica that has exited. If that fails, the replica counts as running until
     * a retry succeeds. The error is only logged, so that it does not stop the other replicas from
     * being reattached.
     */
    private Optional<ReplicaStatus> cleanUpOrScheduleRetry(ReplicaFiles files) {
        try {
            return cleanUp(files);
        } catch (IOException | RuntimeException e) {
            var reason =
                    "the instance has exited, but counts as running because cleanup failed: "
                            + (e instanceof HypervisorException ? e.getMessage() : e.toString());
            log.error(
                    "{} {}: {} Retrying every {} s; other VMs on this server are not affected.",
                    files.vm(),
                    files.epoch(),
                    reason,
                    CLEANUP_RETRY_INTERVAL.toSeconds());
            var savedReplicaId = readManifest(files).map(Manifest::replicaId);
            var status =
                    savedReplicaId.map(replicaId -> new ReplicaStatus(replicaId, true, reason));
            if (status.isPresent() && pendingCleanups.put(files, status.get()) == null) {
                Thread.ofVirtual()
                        .name("bury-" + files.vm())
                        .start(() -> retryCleanup(files, savedReplicaId.get()));
            }
            return status;
        }
    }

    private void retryCleanup(ReplicaFiles files, ReplicaId replicaId) {
        while (Await.sleepMillis(CLEANUP_RETRY_INTERVAL.toMillis())) {
            try {
                var status = context.workQueue().runExclusively(files.vm(), () -> cleanUp(files));
                pendingCleanups.remove(files);
                listener.accept(
                        new ReplicaEvent.Exited(
                                replicaId,
                                Cause.DIED,
                                status.map(ReplicaStatus::detail)
                                        .orElse("the instance was cleaned up")));
                return;
            } catch (IOException | RuntimeException e) {
                log.debug("{}: cleanup failed again", replicaId, e);
            }
        }
    }

    private Optional<ReplicaStatus> cleanUp(ReplicaFiles files) throws IOException {
        var manifest = readManifest(files);
        if (manifest.isEmpty()) {
            // The manifest is missing or unreadable. It is written before any process starts, so
            // normally no process was started.
            context.cleaner().killAndRemove(files, manifest);
            files.delete();
            return Optional.empty();
        }
        return Optional.of(
                cleanUpAndRecordExit(
                        new Replica(manifest.get(), files, context.cleaner(), listener)));
    }

    /**
     * Handles a replica that terminated while the node process was down, or whose startup was
     * interrupted.
     */
    private ReplicaStatus cleanUpAndRecordExit(Replica replica) throws IOException {
        var files = replica.files();
        var manifest = replica.manifest();
        if (manifest.phase() != Phase.ENDED) {
            var exitReason =
                    manifest.phase() == Phase.STARTING
                            ? "startup was interrupted"
                            : describeExit(files, manifest);
            context.cleaner().killAndRemove(files, Optional.of(manifest));
            manifest = manifest.toEnded(exitReason);
            manifest.write(files.manifest());
        } else {
            // The earlier node process may have kept the tap devices for a VM restart, and then
            // died before that restart.
            context.cleaner().removeExistingTaps(manifest);
        }
        return new ReplicaStatus(
                manifest.replicaId(), false, manifest.exitReason().orElse("ended"));
    }

    private static String describeExit(ReplicaFiles files, Manifest manifest) {
        return WatchdogStatus.read(files.watchdogStatus(manifest.mainRole()))
                .map(status -> manifest.mainProcessName() + ": " + status.exitDescription())
                .orElse(manifest.mainProcessName() + " exited with unknown status");
    }

    static Optional<Manifest> readManifest(ReplicaFiles files) {
        try {
            return Manifest.read(files.manifest());
        } catch (IOException e) {
            log.error("Cannot read the manifest in {}", files.dir(), e);
            return Optional.empty();
        }
    }
}
