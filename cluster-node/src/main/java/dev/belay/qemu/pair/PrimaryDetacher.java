package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.model.Epoch;
import dev.belay.os.TimeMark;
import dev.belay.os.Await;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.qemu.replica.TpmSaver;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A primary's way out of its pair, or from its mirror, from wherever it is. Blocks. */
public final class PrimaryDetacher {
    private static final Duration JOB_END_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration RESUME_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration AUTO_RESUME_WAIT = Duration.ofMillis(300);

    /** Where QEMU leaves a guest that it does not resume by itself. */
    private static final Set<String> PAUSED_STATUSES = Set.of("io-error", "paused", "postmigrate");

    private final PairQmp qmp;
    private final Epoch localEpoch;
    private final Epoch peerEpoch;
    private final String missedWritesBitmap;
    private final int nicCount;
    private final int diskCount;
    private final ReplicaFiles files;
    private final TpmSaver tpm;
    private final boolean isLibvirtVm;

    public PrimaryDetacher(Replica replica, PairQmp qmp, PairState state) {
        this.qmp = qmp;
        this.localEpoch = replica.runRight().epoch();
        this.peerEpoch = state.peer().epoch();
        this.missedWritesBitmap = PairCommand.missedWritesBitmapName(peerEpoch);
        this.nicCount = replica.manifest().spec().nics().size();
        this.diskCount = replica.manifest().spec().disks().size();
        this.files = replica.files();
        this.tpm = replica.tpmSaver();
        this.isLibvirtVm = replica.manifest().spec().adopted().isPresent();
    }

    /**
     * Makes it an ordinary running replica, from any step of a raise or from lockstep. May be
     * repeated after any failure in between.
     *
     * @param unblockOutput before the packets that were held for the secondary are let go
     */
    public void detach(LapTimer laps, Await.Step unblockOutput) throws IOException {
        // Else QEMU's main loop may wait for a secondary that hangs, and answer nothing.
        qmp.yank(this::isPeerConnection);
        var migrationStatus = MigrationCanceler.cancelAndWait(qmp);
        if (isLibvirtVm) {
            new ResumeGuard(qmp).removeFromSource();
        }
        cancelSyncJobs();
        Await.runConcurrently(
                () -> {
                    for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
                        removeQuorumNode(diskIndex);
                    }
                },
                unblockOutput);
        laps.lap("detached the other server's disks");
        for (var nic = 0; nic < nicCount; nic++) {
            qmp.removeObjects(PairCommand.primaryObjects(nic));
        }
        if (migrationStatus.equals("colo")) {
            qmp.tryRun("x-colo-lost-heartbeat", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
        }
        for (var nic = 0; nic < nicCount; nic++) {
            qmp.removeChardevs(PairCommand.primaryChardevs(nic));
        }
        removeSockets();
        awaitRunning();
        laps.lap("resumed the guest without lockstep");
        for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
            qmp.deleteNodes(PairCommand.primaryNodeNames(diskIndex, peerEpoch));
            // Of a copy that broke off; the next one compares anew.
            qmp.tryRun(
                    "block-dirty-bitmap-remove",
                    PairQmp.bitmapRef(QemuCommand.localCopyName(diskIndex, localEpoch), PairCommand.diffBitmapName(peerEpoch)),
                    PairQmp.DEFAULT_TIMEOUT);
        }
        qmp.setMigrationCapabilities(
                false, "x-colo", "return-path", "pause-before-switchover", "auto-converge");
    }

    private boolean isPeerConnection(JsonNode instance) {
        return instance.path("type").asText().equals("migration")
                || PairCommand.isPeerDiskNode(instance.path("node-name").asText(), peerEpoch)
                || instance.path("id").asText().matches("(mirror0|compare1)-\\d+");
    }

    /**
     * With the guest paused, which ends what it writes: a mirror that ends while a write still
     * waits for it corrupts QEMU's memory (11.1: the write settles in the job's freed bitmap).
     */
    private void cancelSyncJobs() {
        var jobs = qmp.jobs().keySet();
        var syncJobs =
                IntStream.range(0, diskCount)
                        .boxed()
                        .flatMap(diskIndex ->
                                Stream.of(
                                        PairCommand.resyncJobId(diskIndex, peerEpoch),
                                        PairCommand.mirrorJobId(diskIndex, peerEpoch)))
                        .filter(jobs::contains)
                        .toList();
        if (!syncJobs.isEmpty()) {
            qmp.run("stop");
            tpm.runWithoutSaving(() -> syncJobs.forEach(this::cancelJob));
        }
    }

    private void cancelJob(String job) {
        qmp.tryRun(
                "block-job-cancel",
                QmpClient.arguments().put("device", job).put("force", true),
                PairQmp.DEFAULT_TIMEOUT);
        dismissJob(job);
    }

    private void dismissJob(String id) {
        Await.until(
                JOB_END_TIMEOUT,
                () -> {
                    var job = qmp.jobs().get(id);
                    return job == null || job.path("status").asText().equals("concluded");
                });
        qmp.tryRun("job-dismiss", QmpClient.arguments().put("id", id), PairQmp.DEFAULT_TIMEOUT);
    }

    private void removeQuorumNode(int diskIndex) {
        var nodes = qmp.nodes();
        var localNode = QemuCommand.localCopyName(diskIndex, localEpoch);

        var quorum = PairCommand.quorumNodeName(diskIndex, peerEpoch);
        var coveringBitmaps = RollingBitmaps.coveringBitmaps(qmp, quorum);
        boolean hasBitmaps = !coveringBitmaps.isEmpty();
        if (nodes.getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of()).containsValue(quorum)) {
            QuorumChildReplacer.replaceLostChild(
                    qmp,
                    diskIndex,
                    peerEpoch,
                    nodes,
                    node ->
                            node.equals(PairCommand.replicationNodeName(diskIndex, peerEpoch))
                                    || node.equals(PairCommand.remoteNodeName(diskIndex, peerEpoch)));
            // No write is acknowledged between here and the change to the leg.
            if (hasBitmaps) {
                qmp.addBitmap(localNode, missedWritesBitmap);
                qmp.mergeBitmaps(quorum, coveringBitmaps, localNode, missedWritesBitmap);
            }
            qmp.reopen(diskIndex, localNode);
        }
        if (hasBitmaps && qmp.bitmaps(localNode).contains(missedWritesBitmap)) {
            // What was refused meanwhile is on this disk, and may never be written again.
            qmp.mergeBitmaps(quorum, coveringBitmaps, localNode, missedWritesBitmap);
        }
    }

    private void removeSockets() throws IOException {
        for (var nic = 0; nic < nicCount; nic++) {
            Files.deleteIfExists(files.filterSocket("cmp" + nic));
            Files.deleteIfExists(files.filterSocket("out" + nic));
        }
    }

    /** QEMU resumes the guest by itself, unless a write had failed meanwhile. */
    private void awaitRunning() {
        var startNanos = TimeMark.now();
        var resumed =
                Await.until(
                        RESUME_TIMEOUT,
                        () -> {
                            var status = qmp.status();
                            var autoResumeOverdue = startNanos.isOlderThan(AUTO_RESUME_WAIT);
                            if (PAUSED_STATUSES.contains(status) || (autoResumeOverdue && !hasResumed(status))) {
                                qmp.tryRun("cont", QmpClient.arguments(), PairQmp.DEFAULT_TIMEOUT);
                            }
                            return hasResumed(status);
                        });
        if (!resumed) {
            throw new HypervisorException(
                    "the guest did not resume; QEMU reports '" + qmp.status() + "'", true);
        }
    }

    /** A panic or the guest's own end is told elsewhere, and nothing to wait for. */
    private static boolean hasResumed(String status) {
        return Set.of("running", "guest-panicked", "shutdown").contains(status);
    }
}
