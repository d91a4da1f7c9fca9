package dev.belay.qemu.pair;

import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.lockstep.RelayFilters;
import dev.belay.qemu.lockstep.RelayProcess;
import dev.belay.qemu.migration.MigrationCanceler;
import dev.belay.qemu.migration.ResumeGuard;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.TpmSaver;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.QuorumChildReplacer;
import dev.belay.qemu.replication.StreamDescription;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/**
 * Detaches a primary from its peer on another server, so that the guest continues alone. The peer
 * is a lockstep secondary, a disk mirror or a migration target. All methods block.
 */
public final class PrimaryDetacher {
    private static final Duration JOB_END_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration RESUME_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration AUTO_RESUME_WAIT = Duration.ofMillis(300);

    /** QEMU does not resume a guest automatically from these states. */
    private static final Set<String> PAUSED_RUN_STATES =
            Set.of("io-error", "paused", "postmigrate");

    private final PairQmp qmp;
    private final VmSpec spec;
    private final Epoch localEpoch;

    /** There are two while a mirror is being replaced. */
    private final List<Epoch> peerEpochs;

    private final boolean isLockstep;
    private final RelayFilters nicFilters;
    private final int diskCount;
    private final RelayProcess relay;
    private final TpmSaver tpmSaver;

    public PrimaryDetacher(Replica replica, PairQmp qmp, PairState state) {
        this.qmp = qmp;
        this.spec = replica.spec();
        this.localEpoch = replica.replicaId().epoch();
        this.peerEpochs =
                Stream.concat(
                                Stream.of(state.peer()),
                                state.conversion().map(PairState.Conversion::peer).stream())
                        .map(ReplicaId::epoch)
                        .distinct()
                        .toList();
        this.isLockstep =
                state.conversion()
                                .map(PairState.Conversion::address)
                                .orElse(state.secondaryAddress())
                                .purpose()
                        == PairPurpose.LOCKSTEP;
        this.nicFilters = new RelayFilters(qmp, spec.nics().size());
        this.diskCount = spec.disks().size();
        this.relay = new RelayProcess(replica.files().relay());
        this.tpmSaver = replica.tpmSaver();
    }

    /**
     * Turns the primary into a standalone running replica. This works both in lockstep and at any
     * point during a sync or conversion, and can be retried after a failure.
     *
     * @param unblockOutput unblocks the guest's network output. This step runs before the relay
     *     releases the guest's buffered packets.
     */
    public void detach(LapTimer timer, Await.Step unblockOutput) throws IOException {
        var migrationStatus = stopTransfers(_ -> false);
        Await.runConcurrently(() -> peerEpochs.forEach(this::removeQuorumNodes), unblockOutput);
        timer.lap("detached the other server's disks");
        endLockstep(migrationStatus);
        ensureGuestResumes();
        timer.lap("resumed the guest without lockstep");
        cleanUp(_ -> false);
    }

    /**
     * Undoes everything but the direct connection to the mirror, and leaves a paused guest paused.
     * No disk may lead through a secondary anymore. This can be retried after a failure.
     */
    void keepOnlyMirror(Epoch mirrorEpoch) {
        var mirrorNodes =
                spec.mirroredDiskIndexes().stream()
                        .flatMap(diskIndex ->
                                Stream.concat(
                                        Stream.of(
                                                PairQemuArguments.quorumNodeName(
                                                        diskIndex, mirrorEpoch),
                                                PairQemuArguments.switchNodeName(
                                                        diskIndex, mirrorEpoch),
                                                PairQemuArguments.remoteNodeName(
                                                        diskIndex, mirrorEpoch)),
                                        PairQemuArguments.localNodeNames(diskIndex, mirrorEpoch)
                                                .stream()))
                        .collect(Collectors.toSet());
        endLockstep(stopTransfers(mirrorNodes::contains));
        cleanUp(mirrorNodes::contains);
    }

    /** Switches the disks from an outdated mirror to the local copy. The guest must be paused. */
    void leaveMirror(Epoch mirrorEpoch) {
        qmp.yank(instance ->
                PairQemuArguments.isPeerDiskNode(
                        instance.path("node-name").asString(""), mirrorEpoch));
        removeQuorumNodes(mirrorEpoch);
    }

    /** Makes every request to the peer fail. This works even while QEMU waits for one. */
    void disconnectPeer() {
        qmp.yank(this::isPeerConnection);
    }

    /** Returns QEMU's final migration status. */
    private String stopTransfers(Predicate<String> keepsNode) {
        // Close the connections to the peer first, because QEMU's main loop may block on a hung
        // secondary and stop responding.
        qmp.yank(instance ->
                isPeerConnection(instance)
                        && !keepsNode.test(instance.path("node-name").asString("")));
        if (isLockstep && !relay.isResponding()) {
            relay.kill();
            qmp.yank(
                    instance -> RelayFilters.isLegacyPeerChardev(instance.path("id").asString("")));
        }
        var migrationStatus = MigrationCanceler.cancelAndWait(qmp);
        if (spec.adopted().isPresent()) {
            new ResumeGuard(qmp).allowResumeOnMigrationSource();
        }
        peerEpochs.forEach(this::cancelSyncJobs);
        return migrationStatus;
    }

    private void endLockstep(String migrationStatus) {
        if (isLockstep) {
            nicFilters.stopCapturing();
            relay.releaseFrames();
            nicFilters.stopInjecting();
        }
        if (migrationStatus.equals("colo")) {
            qmp.tryRun("x-colo-lost-heartbeat", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
            // QEMU still uses the replication nodes, and takes no new settings, until then.
            Await.until(RESUME_TIMEOUT, () -> !qmp.migrationStatus().equals("colo"));
        }
    }

    private void cleanUp(Predicate<String> keepsNode) {
        if (isLockstep) {
            nicFilters.disconnect();
            relay.kill();
            // The node process may have died just as it started the memory copy.
            qmp.runAll(Stream.of(StreamDescription.restore()));
        }
        for (var peerEpoch : peerEpochs) {
            for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
                qmp.deleteBlockNodes(
                        PairQemuArguments.primaryNodeNames(diskIndex, peerEpoch).stream()
                                .filter(keepsNode.negate())
                                .toList());
                // An aborted sync leaves its bitmap of differing blocks behind. Remove it, since
                // the next sync compares the disks again.
                qmp.tryRun(
                        "block-dirty-bitmap-remove",
                        PairQmp.bitmapRef(
                                QemuCommand.localCopyNodeName(diskIndex, localEpoch),
                                PairQemuArguments.diffBitmapName(peerEpoch)),
                        PairQmp.DEFAULT_TIMEOUT);
            }
        }
        qmp.setMigrationCapabilities(
                false,
                "x-colo",
                "return-path",
                "pause-before-switchover",
                "auto-converge",
                "xbzrle");
    }

    private boolean isPeerConnection(JsonNode yankInstance) {
        return yankInstance.path("type").asString("").equals("migration")
                || peerEpochs.stream()
                        .anyMatch(epoch ->
                                PairQemuArguments.isPeerDiskNode(
                                        yankInstance.path("node-name").asString(""), epoch));
    }

    /**
     * Pauses the guest to drain its writes, and then cancels the sync jobs. The pause avoids a
     * use-after-free in QEMU 11.1: if a mirror job ends while a write is waiting for it, the write
     * updates the job's freed bitmap.
     */
    private void cancelSyncJobs(Epoch peerEpoch) {
        var jobs = qmp.blockJobs().keySet();
        var syncJobs =
                IntStream.range(0, diskCount)
                        .boxed()
                        .flatMap(diskIndex ->
                                Stream.of(
                                        PairQemuArguments.resyncJobId(diskIndex, peerEpoch),
                                        PairQemuArguments.copyJobId(diskIndex, peerEpoch)))
                        .filter(jobs::contains)
                        .toList();
        if (!syncJobs.isEmpty()) {
            qmp.run("stop");
            tpmSaver.runWithSavingPaused(() -> syncJobs.forEach(this::cancelJob));
        }
    }

    private void cancelJob(String jobId) {
        qmp.tryRun(
                "block-job-cancel",
                QmpClient.arguments().put("device", jobId).put("force", true),
                PairQmp.DEFAULT_TIMEOUT);
        awaitAndDismissJob(jobId);
    }

    private void awaitAndDismissJob(String jobId) {
        Await.until(
                JOB_END_TIMEOUT,
                () -> {
                    var job = qmp.blockJobs().get(jobId);
                    return job == null || job.path("status").asString("").equals("concluded");
                });
        qmp.tryRun("job-dismiss", QmpClient.arguments().put("id", jobId), PairQmp.DEFAULT_TIMEOUT);
    }

    private void removeQuorumNodes(Epoch peerEpoch) {
        for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
            removeQuorumNode(diskIndex, peerEpoch);
        }
    }

    /**
     * Switches a disk from QEMU's quorum block node, which writes to both servers, to the local
     * copy. The writes that the peer may have missed are collected in a dirty bitmap for the next
     * sync.
     */
    private void removeQuorumNode(int diskIndex, Epoch peerEpoch) {
        var missedWritesBitmap = PairQemuArguments.missedWritesBitmapName(peerEpoch);
        var nodes = qmp.blockNodes();
        var localNode = QemuCommand.localCopyNodeName(diskIndex, localEpoch);

        var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, peerEpoch);
        var resyncBitmaps = RollingBitmaps.bitmapsForResync(qmp, quorumNode);
        boolean hasBitmaps = !resyncBitmaps.isEmpty();
        if (nodes.getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of())
                .containsValue(quorumNode)) {
            QuorumChildReplacer.replaceLostChild(
                    qmp,
                    diskIndex,
                    peerEpoch,
                    nodes,
                    node ->
                            node.equals(PairQemuArguments.switchNodeName(diskIndex, peerEpoch))
                                    || node.equals(
                                            PairQemuArguments.replicationNodeName(
                                                    diskIndex, peerEpoch))
                                    || node.equals(
                                            PairQemuArguments.remoteNodeName(
                                                    diskIndex, peerEpoch)));
            // No write is acknowledged between this point and the switch to the local copy.
            if (hasBitmaps) {
                qmp.addBitmap(localNode, missedWritesBitmap);
                qmp.mergeBitmaps(quorumNode, resyncBitmaps, localNode, missedWritesBitmap);
            }
            qmp.switchDiskTo(diskIndex, localNode);
        }
        if (hasBitmaps && qmp.bitmapNames(localNode).contains(missedWritesBitmap)) {
            // Merge again. A write that failed after the first merge may have changed the local
            // disk anyway, and might never be retried.
            qmp.mergeBitmaps(quorumNode, resyncBitmaps, localNode, missedWritesBitmap);
        }
    }

    /**
     * Waits until the guest runs. Resumes the guest explicitly if QEMU has left it paused, for
     * example after a failed write.
     */
    void ensureGuestResumes() {
        ensureGuestResumes(Set.of());
    }

    private void ensureGuestResumes(Set<String> statesAcceptedAfterResuming) {
        var start = TimeMark.now();
        var resumed =
                Await.until(
                        RESUME_TIMEOUT,
                        () -> {
                            var runState = qmp.runState();
                            var autoResumeOverdue = start.isOlderThan(AUTO_RESUME_WAIT);
                            if (PAUSED_RUN_STATES.contains(runState)
                                    || (autoResumeOverdue && !hasResumed(runState))) {
                                qmp.tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                                if (statesAcceptedAfterResuming.contains(runState)) {
                                    return true;
                                }
                            }
                            return hasResumed(runState);
                        });
        if (!resumed) {
            throw new HypervisorException(
                    "the guest did not resume; QEMU reports '" + qmp.runState() + "'", true);
        }
    }

    /**
     * Resumes a guest that has a mirror. A write that fails again pauses it at once, which is then
     * handled as at any other time.
     */
    void resumeMirroredGuest() {
        ensureGuestResumes(Set.of("io-error"));
    }

    /**
     * Returns whether the guest has resumed. A guest that has since panicked or shut down counts as
     * resumed, because other code reports those states.
     */
    private static boolean hasResumed(String runState) {
        return Set.of("running", "guest-panicked", "shutdown").contains(runState);
    }
}
