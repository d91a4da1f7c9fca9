package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.os.Await;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.pair.PairQmp.Command;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Copies of a running primary's disks to the other server, while the guest goes on writing. Blocks.
 */
final class DiskSyncJobs {
    private static final long POLL_MILLIS = 30;
    private static final Duration JOB_END_TIMEOUT = Duration.ofSeconds(10);

    /** How the other server's disk is reached. */
    interface TargetNodeFactory {
        ObjectNode create(int diskIndex, String name);
    }

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final Epoch peerEpoch;
    private final List<Integer> diskIndexes;
    private final IntFunction<String> targetNodeName;
    private final TargetNodeFactory targetNodeFactory;
    private final DiskComparison comparison;

    /** The bitmap of each leg that says what has to be copied; empty: all. */
    private Optional<String> resyncBitmap = Optional.empty();

    private boolean wasCompared;

    /** By their legs, as {@link #start} left them: nobody else adds any. */
    private final Map<String, List<String>> bitmapsByNode = new HashMap<>();

    /** The data of each disk that is copied whole, by the disk's number. */
    private final Map<Integer, DiskAllocation> allocationByDisk = new HashMap<>();

    /**
     * The disks of which what has changed is being copied: until that is over it must be there to
     * say so.
     */
    private List<Integer> resyncingDisks = List.of();

    /**
     * @param diskIndexes by their numbers in the spec
     * @param targetNodeName of the node on which the copying goes on until {@link #finish}, and which stays
     */
    DiskSyncJobs(
            QemuSettings settings,
            Manifest manifest,
            PairQmp qmp,
            Epoch peerEpoch,
            List<Integer> diskIndexes,
            IntFunction<String> targetNodeName,
            TargetNodeFactory targetNodeFactory) {
        this.settings = settings;
        this.manifest = manifest;
        this.qmp = qmp;
        this.peerEpoch = peerEpoch;
        this.diskIndexes = diskIndexes;
        this.targetNodeName = targetNodeName;
        this.targetNodeFactory = targetNodeFactory;
        this.comparison = new DiskComparison(settings, manifest, qmp, peerEpoch, diskIndexes);
    }

    /**
     * Each disk's own second node and its target are there, and the copying goes on.
     *
     * @param peerAddress where the other server's disks are, and what is known of them
     */
    void start(PairAddress peerAddress, SyncProgressTracker progress, Runnable checkAborted) {
        PeerReachability.check(peerAddress);
        // Copying parts of a disk rests on blocks that are kept meanwhile.
        // Before 10.1, a failure to keep one fails the guest's write.
        boolean canResyncPartially = qmp.isVersionAtLeast(10, 1) && CopyBeforeWriteProbe.isSupported(qmp);
        var files =
                ReplicaFiles.of(settings.runDir(), manifest.runRight().vm(), manifest.runRight().epoch());
        resyncBitmap =
                peerAddress.baseEpoch()
                        .filter(base -> canResyncPartially && existsOnAllDisks(PairCommand.missedWritesBitmapName(base)))
                        .filter(base ->
                                diskIndexes.isEmpty() || new FlushCounter(files, base).peerHasAllFlushedWrites(peerAddress))
                        .map(PairCommand::missedWritesBitmapName);
        long toRead = localNodeNames().mapToLong(this::bytesToRead).sum();
        if (BulkQueue.isLarge(toRead, BulkQueue.Urgency.RESYNC)) {
            new PeerChecksumClient(settings, manifest, peerAddress).awaitAdmission(progress, checkAborted);
            progress.awaitAdmission(checkAborted);
            PeerReachability.check(peerAddress);
        }
        if (resyncBitmap.isEmpty() && canResyncPartially) {
            wasCompared = comparison.run(peerAddress, progress, checkAborted);
            resyncBitmap = wasCompared ? Optional.of(PairCommand.diffBitmapName(peerEpoch)) : Optional.empty();
            // That may have taken long.
            PeerReachability.check(peerAddress);
        }
        localNodeNames().forEach(localNode -> bitmapsByNode.put(localNode, qmp.bitmaps(localNode)));
        // QEMU does not repeat a write to UEFI's flash that failed, so a bitmap may have missed it.
        // The TPM's disk is also written while the guest is paused. Both are tiny.
        resyncingDisks =
                diskIndexes.stream()
                        .filter(diskIndex ->
                                resyncBitmap.isPresent() && !manifest.spec().disks().get(diskIndex).isInternal())
                        .toList();
        for (var diskIndex : diskIndexes) {
            checkAborted.run();
            if (peerAddress.purpose() != PairPurpose.MIGRATION) {
                qmp.run("blockdev-add", PairCommand.localNode(settings, manifest, diskIndex, peerEpoch));
            }
            qmp.run("blockdev-add", targetNodeFactory.create(diskIndex, targetNodeName.apply(diskIndex)));
            var localSize = qmp.size(QemuCommand.topNodeName(diskIndex));
            var peerSize = qmp.size(targetNodeName.apply(diskIndex));
            if (localSize != peerSize) {
                throw new HypervisorException(
                        "disk '%s' is %d MiB on this server but %d MiB on the other. If it was resized manually, update sizeMiB with 'belay vm change'; otherwise its image differs between the servers"
                                .formatted(
                                        manifest.spec().disks().get(diskIndex).name(),
                                        localSize / QemuImg.MIB,
                                        peerSize / QemuImg.MIB),
                        false);
            }
            var disk = manifest.spec().disks().get(diskIndex);
            // An ephemeral disk's file has other places than the disk.
            if (!resyncingDisks.contains(diskIndex) && disk.kind() == DiskKind.MIRRORED) {
                allocationByDisk.put(
                        diskIndex,
                        DiskAllocation.of(
                                new DiskFiles(settings)
                                        .file(
                                                manifest.spec().name(),
                                                disk,
                                                manifest.runRight().epoch()),
                                checkAborted));
            }
            startMirrorJob(diskIndex);
            resyncBitmap.filter(_ -> resyncingDisks.contains(diskIndex)).ifPresent(bitmap -> startResyncJob(diskIndex, bitmap));
        }
    }

    private long bytesToRead(String localNode) {
        return resyncBitmap.map(bitmap -> qmp.dirtyBytes(localNode).getOrDefault(bitmap, 0L))
                .orElseGet(() -> qmp.size(localNode));
    }

    private Stream<String> localNodeNames() {
        return diskIndexes.stream().map(diskIndex -> QemuCommand.localCopyName(diskIndex, manifest.runRight().epoch()));
    }

    private boolean existsOnAllDisks(String bitmap) {
        return localNodeNames().allMatch(localNode -> qmp.bitmaps(localNode).contains(bitmap));
    }

    /**
     * Every write waits for the copy, or a guest that writes much would never be copied. A failed
     * one stays, see {@link PrimaryDetacher}.
     */
    private void startMirrorJob(int diskIndex) {
        qmp.run(
                "blockdev-mirror",
                QmpClient.arguments()
                        .put("job-id", PairCommand.mirrorJobId(diskIndex, peerEpoch))
                        .put("device", QemuCommand.topNodeName(diskIndex))
                        .put("target", targetNodeName.apply(diskIndex))
                        .put("sync", resyncingDisks.contains(diskIndex) ? "none" : "full")
                        .put("copy-mode", "write-blocking")
                        .put("on-source-error", "stop")
                        .put("on-target-error", "stop")
                        .put("auto-dismiss", false));
    }

    /**
     * Below the mirror, so that what is written meanwhile comes later there, too. The bitmap stays
     * as it is, and grows: if this breaks off, nothing that it noted is forgotten.
     */
    private void startResyncJob(int diskIndex, String bitmap) {
        qmp.run("blockdev-add", targetNodeFactory.create(diskIndex, PairCommand.resyncNodeName(diskIndex, peerEpoch)));
        qmp.run(
                "blockdev-backup",
                QmpClient.arguments()
                        .put("job-id", PairCommand.resyncJobId(diskIndex, peerEpoch))
                        .put("device", QemuCommand.localCopyName(diskIndex, manifest.runRight().epoch()))
                        .put("target", PairCommand.resyncNodeName(diskIndex, peerEpoch))
                        .put("sync", "bitmap")
                        .put("bitmap", bitmap)
                        .put("bitmap-mode", "never")
                        .put("on-target-error", "report")
                        // Else a target that fails would fail what the guest writes.
                        .put("on-cbw-error", "break-snapshot")
                        .put("filter-node-name", PairCommand.copyBeforeWriteNodeName(diskIndex, peerEpoch))
                        // It stands until it is known whether the copy is whole.
                        .put("auto-finalize", false)
                        .put("auto-dismiss", false));
    }

    /**
     * From now on every write reaches both, and what was there before has.
     *
     * @return what was done, in words
     */
    String awaitReady(SyncProgressTracker progress, Runnable checkAborted) {
        progress.reportPercent(0);
        progress.resetStallTimer();
        var probe = new PeerProbe(() -> targetNodeFactory.create(diskIndexes.getFirst(), "probe"));
        while (true) {
            checkAborted.run();
            var status = check();
            if (status.ready) {
                finishResyncJobs();
                // The mirror has to have lived as long as that.
                check();
                progress.reportPercent(100);
                return summarize(status);
            }
            progress.reportPercent(wasCompared ? 50 + status.percent() / 2 : status.percent());
            if (status.isScanningForHoles && probe.hasResponded()) {
                progress.resetStallTimer();
            }
            progress.recordProgress(status.position, status.copiedBytes, status.totalBytes - status.copiedBytes);
            Await.sleepMillis(POLL_MILLIS);
        }
    }

    /**
     * How far the copies are.
     *
     * @param position bytes from the beginning of each disk, holes too
     * @param isScanningForHoles whether a job is still searching for holes, which shows no progress
     */
    record SyncStatus(long position, long copiedBytes, long totalBytes, boolean ready, boolean isScanningForHoles) {
        int percent() {
            return SyncProgressTracker.percent(copiedBytes, totalBytes);
        }
    }

    private String summarize(SyncStatus status) {
        if (resyncBitmap.isEmpty()) {
            return "copied the disks";
        }
        return (wasCompared
                        ? "compared the disks and copied the %d KiB that differed"
                        : "copied the %d KiB that had changed on disk")
                .formatted(status.copiedBytes / 1024);
    }

    /** Fails when any of the copies has broken off. */
    SyncStatus check() {
        var jobs = qmp.jobs();
        var position = 0L;
        var copiedBytes = 0L;
        var totalBytes = 0L;
        var readyCount = 0;
        var isScanningForHoles = false;
        for (var diskIndex : diskIndexes) {
            var mirrorJob = requireActive(jobs.get(PairCommand.mirrorJobId(diskIndex, peerEpoch)), diskIndex);
            boolean isResyncing = resyncingDisks.contains(diskIndex);
            var job = isResyncing ? requireNoError(jobs.get(PairCommand.resyncJobId(diskIndex, peerEpoch)), diskIndex) : mirrorJob;
            long offset = job.path("offset").asLong();
            var allocation = allocationByDisk.get(diskIndex);
            position += offset;
            isScanningForHoles |=
                    !isResyncing
                            && job.path("len").asLong() == 0
                            && job.path("status").asText().equals("running");
            copiedBytes += allocation == null ? offset : allocation.bytesBefore(offset);
            totalBytes += allocation == null ? job.path("len").asLong() : allocation.totalBytes();
            var resyncDone = !isResyncing || job.path("status").asText().equals("pending");
            readyCount += resyncDone && mirrorJob.path("status").asText().equals("ready") ? 1 : 0;
        }
        return new SyncStatus(position, copiedBytes, totalBytes, readyCount == diskIndexes.size(), isScanningForHoles);
    }

    private void finishResyncJobs() {
        var resyncedDisks = resyncingDisks;
        if (resyncedDisks.isEmpty()) {
            return;
        }
        for (var diskIndex : resyncedDisks) {
            if (!new CopyBeforeWriteProbe(qmp, PairCommand.copyBeforeWriteNodeName(diskIndex, peerEpoch)).isSnapshotIntact()) {
                throw syncFailure(
                        diskIndex, "the other server failed to store a block that had to be preserved");
            }
            qmp.run("job-finalize", resyncJobArguments(diskIndex));
        }
        var ended =
                Await.until(
                        JOB_END_TIMEOUT,
                        () -> {
                            var jobs = qmp.jobs();
                            return resyncedDisks.stream().allMatch(diskIndex -> isResyncConcluded(jobs, diskIndex));
                        });
        if (!ended) {
            throw syncFailure(resyncedDisks.getFirst(), "timed out waiting for the job to finish");
        }
        resyncingDisks = List.of();
        for (var diskIndex : resyncedDisks) {
            qmp.run("job-dismiss", resyncJobArguments(diskIndex));
            qmp.deleteNodes(List.of(PairCommand.resyncNodeName(diskIndex, peerEpoch)));
        }
    }

    private ObjectNode resyncJobArguments(int diskIndex) {
        return QmpClient.arguments().put("id", PairCommand.resyncJobId(diskIndex, peerEpoch));
    }

    private boolean isResyncConcluded(Map<String, JsonNode> jobs, int diskIndex) {
        return isConcluded(requireNoError(jobs.get(PairCommand.resyncJobId(diskIndex, peerEpoch)), diskIndex));
    }

    private static JsonNode requireActive(@Nullable JsonNode job, int diskIndex) {
        var checkedJob = requireNoError(job, diskIndex);
        if (isConcluded(checkedJob)) {
            throw syncFailure(diskIndex, "no reason given");
        }
        return checkedJob;
    }

    /** It may have ended as it should. */
    private static JsonNode requireNoError(@Nullable JsonNode job, int diskIndex) {
        var error = error(job);
        if (job == null || !error.isEmpty()) {
            throw syncFailure(diskIndex, error);
        }
        return job;
    }

    /** Empty when there was none so far. */
    private static String error(@Nullable JsonNode job) {
        if (job == null) {
            return "the block job no longer exists";
        }
        return switch (job.path("io-status").asText()) {
            case "failed" -> "read error on this server or write error on the other";
            case "nospace" -> "the other server is out of disk space";
            default -> job.path("error").asText("");
        };
    }

    private static HypervisorException syncFailure(int diskIndex, String reason) {
        return new HypervisorException("the sync of disk " + diskIndex + " failed: " + reason, true);
    }

    private static boolean isConcluded(JsonNode job) {
        return job.path("status").asText().equals("concluded");
    }

    /**
     * Before the guest writes by the quorum: what it writes there no bitmap sees, so that one that
     * was left would lack it.
     */
    void removeBitmaps() {
        qmp.runAll(
                bitmapsByNode.entrySet().stream()
                        .flatMap(entry ->
                                entry.getValue().stream()
                                        .map(name -> PairQmp.bitmapRef(entry.getKey(), name)))
                        .map(bitmap -> new Command("block-dirty-bitmap-remove", bitmap)));
    }

    /** One that is ready and is cancelled ends when it has copied every byte. */
    void finish() {
        qmp.runAll(mirrorJobCommands("block-job-cancel", "device"));
        var jobs = new AtomicReference<Map<String, JsonNode>>(Map.of());
        var ended =
                Await.until(
                        JOB_END_TIMEOUT,
                        () -> {
                            jobs.set(qmp.jobs());
                            return diskIndexes.stream().allMatch(diskIndex -> hasEnded(findMirrorJob(jobs.get(), diskIndex)));
                        });
        for (var diskIndex : diskIndexes) {
            var error = error(findMirrorJob(jobs.get(), diskIndex));
            if (!ended || !error.isEmpty()) {
                throw new HypervisorException(
                        "the sync of disk " + diskIndex + " did not finish cleanly: " + error, true);
            }
        }
        qmp.runAll(mirrorJobCommands("job-dismiss", "id"));
    }

    private Stream<Command> mirrorJobCommands(String command, String key) {
        return diskIndexes.stream()
                .map(diskIndex ->
                        new Command(
                                command,
                                QmpClient.arguments()
                                        .put(key, PairCommand.mirrorJobId(diskIndex, peerEpoch))));
    }

    private @Nullable JsonNode findMirrorJob(Map<String, JsonNode> jobs, int diskIndex) {
        return jobs.get(PairCommand.mirrorJobId(diskIndex, peerEpoch));
    }

    private static boolean hasEnded(@Nullable JsonNode job) {
        return job == null || isConcluded(job) || !error(job).isEmpty();
    }
}
