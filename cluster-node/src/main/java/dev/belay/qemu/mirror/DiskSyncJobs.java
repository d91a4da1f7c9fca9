package dev.belay.qemu.mirror;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskKind;
import dev.belay.os.Await;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.IntactDisks;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.FlushCounter;
import dev.belay.qemu.replication.LocalRoute;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.replication.SyncThrottle;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs the QEMU block jobs that copy a running guest's disks from this server to a peer server. In
 * this class, "node" always means a QEMU block node.
 *
 * <p>Each disk has a <em>mirror job</em>, which forwards new writes. In a full sync, the mirror job
 * also copies the existing data. If the peer has a usable older copy, no full sync is needed, and
 * an additional <em>resync job</em> copies only the changed blocks. All methods block.
 */
public final class DiskSyncJobs {
    private static final Logger log = LoggerFactory.getLogger(DiskSyncJobs.class);
    private static final long POLL_MILLIS = 30;
    private static final Duration JOB_END_TIMEOUT = Duration.ofSeconds(10);

    /** Creates the definition of a block node that connects to one of the peer's disks. */
    public interface TargetNodeFactory {
        ObjectNode create(int diskIndex, String name);
    }

    private final QemuSettings settings;
    private final Replica replica;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final ReplicaId peer;
    private final Epoch peerEpoch;
    private final List<Integer> diskIndexes;
    private final IntFunction<String> sourceNodeName;
    private final IntFunction<String> targetNodeName;
    private final TargetNodeFactory targetNodeFactory;
    private final DiskComparison comparison;

    /**
     * The name of the bitmap that marks the blocks to copy on each disk, or empty for a full sync.
     */
    private Optional<String> resyncBitmap = Optional.empty();

    private Optional<SyncGuard> guard = Optional.empty();
    private boolean wereDisksCompared;
    private PeerChangeMaps.Selection selection =
            PeerChangeMaps.Selection.everything(Optional.empty());
    private BlockJobLimits limits;

    /** The bitmaps of each local node as of {@link #start}. No bitmaps are added later. */
    private final Map<String, List<String>> bitmapsByNode = new HashMap<>();

    /**
     * The allocated ranges of each disk that is copied in full, by disk index. Used to compute
     * progress.
     */
    private final Map<Integer, DiskAllocation> allocationByDisk = new HashMap<>();

    /**
     * The disks whose changed blocks are being copied. A missing resync job for such a disk is an
     * error.
     */
    private List<Integer> resyncingIndexes = List.of();

    /** Creates an instance for a guest that writes only to its local copies. */
    public DiskSyncJobs(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            ReplicaId peer,
            List<Integer> diskIndexes,
            IntFunction<String> targetNodeName,
            TargetNodeFactory targetNodeFactory) {
        this(
                settings,
                replica,
                qmp,
                peer,
                diskIndexes,
                diskIndex -> QemuCommand.localCopyNodeName(diskIndex, replica.replicaId().epoch()),
                targetNodeName,
                targetNodeFactory);
    }

    /**
     * Creates an instance without starting any job.
     *
     * @param sourceNodeName maps a disk index to the name of the node that the guest writes to
     * @param targetNodeName maps a disk index to the name of the node that receives the copy.
     *     {@link #finish} does not delete that node.
     */
    public DiskSyncJobs(
            QemuSettings settings,
            Replica replica,
            PairQmp qmp,
            ReplicaId peer,
            List<Integer> diskIndexes,
            IntFunction<String> sourceNodeName,
            IntFunction<String> targetNodeName,
            TargetNodeFactory targetNodeFactory) {
        this.sourceNodeName = sourceNodeName;
        this.settings = settings;
        this.replica = replica;
        this.manifest = replica.manifest();
        this.qmp = qmp;
        this.peer = peer;
        this.peerEpoch = peer.epoch();
        this.diskIndexes = diskIndexes;
        this.targetNodeName = targetNodeName;
        this.targetNodeFactory = targetNodeFactory;
        this.comparison =
                new DiskComparison(settings, manifest, qmp, peerEpoch, diskIndexes, sourceNodeName);
        this.limits = new BlockJobLimits(qmp, SyncThrottle.none(), diskIndexes.size());
    }

    /**
     * Adds the required block nodes and starts the jobs.
     *
     * @param peerAddress the location of the peer's disks, and the epoch of their contents if known
     */
    public void start(
            PairAddress peerAddress, SyncProgressTracker progress, Runnable throwIfAborted) {
        PeerReachability.requireReachable(peerAddress);
        try {
            var guard =
                    new SyncGuard(
                            settings,
                            replica,
                            qmp,
                            peer,
                            peerAddress,
                            copiesMirroredDisks(),
                            throwIfAborted);
            this.guard = Optional.of(guard);
            chooseBlocksToCopy(peerAddress, guard, progress, throwIfAborted);
            startJobs(peerAddress, guard.canReadSourceFiles(), progress, throwIfAborted);
        } catch (IOException e) {
            throw new HypervisorException(
                    "the disk copies could not be checked: " + e.getMessage(), true);
        }
    }

    /** A migration to the mirror copies only the ephemeral disks. */
    private boolean copiesMirroredDisks() {
        return manifest.spec().mirroredDiskIndexes().stream().anyMatch(diskIndexes::contains);
    }

    private void chooseBlocksToCopy(
            PairAddress peerAddress,
            SyncGuard guard,
            SyncProgressTracker progress,
            Runnable throwIfAborted)
            throws IOException {
        // A partial resync needs QEMU 10.1. The resync job copies a block to the peer before the
        // guest overwrites that block (copy-before-write). If that copy fails, earlier versions
        // also fail the guest's write.
        boolean canResyncPartially =
                qmp.isVersionAtLeast(10, 1) && CopyBeforeWriteProbe.isSupported(qmp);
        var files =
                ReplicaFiles.of(
                        settings.runDir(), manifest.replicaId().vm(), manifest.replicaId().epoch());
        var trackedEpoch =
                peerAddress
                        .baseEpoch()
                        .filter(baseEpoch ->
                                canResyncPartially
                                        && !guard.needsComparison()
                                        && allDisksHaveBitmap(
                                                PairQemuArguments.missedWritesBitmapName(
                                                        baseEpoch)));
        resyncBitmap =
                trackedEpoch
                        .filter(baseEpoch ->
                                diskIndexes.isEmpty()
                                        || new FlushCounter(files, baseEpoch)
                                                .peerHasAllFlushedWrites(peerAddress))
                        .map(PairQemuArguments::missedWritesBitmapName);
        boolean needsComparison =
                resyncBitmap.isEmpty() && canResyncPartially && guard.canReadSourceFiles();
        boolean wasPeerRolledBack = resyncBitmap.isEmpty() && trackedEpoch.isPresent();
        Supplier<PeerChangeMaps.Selection> selector =
                () -> selectChunks(peerAddress, wasPeerRolledBack, guard);
        if (resyncBitmap.isEmpty() && !diskIndexes.isEmpty()) {
            guard.requireSourceNotRolledBack(selector.get());
        }
        var selectedChunks = needsComparison ? selection.chunks() : Map.<Integer, ChunkSet>of();
        long totalBytesToRead =
                diskIndexes.stream()
                        .mapToLong(diskIndex -> bytesToRead(diskIndex, selectedChunks))
                        .sum();
        if (BulkQueue.isLarge(totalBytesToRead, BulkQueue.Urgency.RESYNC)) {
            new PeerChecksumClient(settings, manifest, peerAddress)
                    .awaitPeerTransferSlot(progress, throwIfAborted);
            progress.awaitLocalTransferSlot(throwIfAborted);
            PeerReachability.requireReachable(peerAddress);
        }
        var differences = Optional.<PeerChecksumClient.Differences>empty();
        if (needsComparison) {
            differences =
                    comparison.tryCompare(
                            peerAddress, () -> selector.get().chunks(), progress, throwIfAborted);
            wereDisksCompared = differences.isPresent();
            resyncBitmap = differences.map(_ -> PairQemuArguments.diffBitmapName(peerEpoch));
        }
        guard.review(differences, selector, progress);
    }

    private void startJobs(
            PairAddress peerAddress,
            boolean canReadSourceFiles,
            SyncProgressTracker progress,
            Runnable throwIfAborted) {
        progress.throttle().beginCopy();
        limits = new BlockJobLimits(qmp, progress.throttle(), diskIndexes.size());
        // Check the peer again, because the steps above may have taken a long time.
        PeerReachability.requireReachable(peerAddress);
        localNodeNames()
                .forEach(localNode -> bitmapsByNode.put(localNode, qmp.bitmapNames(localNode)));
        // Always copy the tiny internal disks (UEFI flash and TPM state) in full. Their bitmaps may
        // have missed a write: QEMU does not retry a failed write to the UEFI flash, and the TPM's
        // disk is written even while the guest is paused.
        resyncingIndexes =
                diskIndexes.stream()
                        .filter(diskIndex ->
                                resyncBitmap.isPresent()
                                        && !manifest.spec()
                                                .disks()
                                                .get(diskIndex)
                                                .isFirmwareStorage())
                        .toList();
        for (var diskIndex : diskIndexes) {
            throwIfAborted.run();
            if (peerAddress.purpose() != PairPurpose.MIGRATION) {
                LocalRoute.nodes(settings, manifest, diskIndex, peerEpoch)
                        .forEach(node -> qmp.run("blockdev-add", node));
            }
            qmp.run(
                    "blockdev-add",
                    targetNodeFactory.create(diskIndex, targetNodeName.apply(diskIndex)));
            var localSize = qmp.sizeInBytes(QemuCommand.topNodeName(diskIndex));
            var peerSize = qmp.sizeInBytes(targetNodeName.apply(diskIndex));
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
            // Record the allocation only for a mirrored disk, because offsets in an ephemeral
            // disk's file do not correspond to disk offsets.
            if (!resyncingIndexes.contains(diskIndex)
                    && disk.kind() == DiskKind.MIRRORED
                    && canReadSourceFiles) {
                allocationByDisk.put(
                        diskIndex,
                        DiskAllocation.scan(
                                new DiskFiles(settings)
                                        .file(
                                                manifest.spec().name(),
                                                disk,
                                                manifest.replicaId().epoch()),
                                throwIfAborted));
            }
            if (diskIndex.equals(diskIndexes.getFirst()) && copiesMirroredDisks()) {
                // As late as possible, because the peer's old copy is unusable from here on.
                IntactDisks.eraseOn(peerAddress);
            }
            startMirrorJob(diskIndex);
            resyncBitmap
                    .filter(_ -> resyncingIndexes.contains(diskIndex))
                    .ifPresent(bitmap -> startResyncJob(diskIndex, bitmap));
        }
    }

    private PeerChangeMaps.Selection selectChunks(
            PairAddress peerAddress, boolean wasPeerRolledBack, SyncGuard guard) {
        if (guard.needsFullComparison()) {
            selection =
                    PeerChangeMaps.Selection.everything(
                            Optional.of("they were read in full, because this copy was suspect"));
        } else if (wasPeerRolledBack) {
            selection =
                    PeerChangeMaps.Selection.everything(
                            Optional.of(
                                    "they were read in full, because the other copy may have been rolled back"));
        } else {
            selection = new PeerChangeMaps(settings, manifest.spec(), peerAddress).select();
        }
        return selection;
    }

    private long bytesToRead(int diskIndex, Map<Integer, ChunkSet> selectedChunks) {
        var localNode = sourceNodeName.apply(diskIndex);
        return resyncBitmap
                .map(bitmap -> qmp.dirtyBytesByBitmap(localNode).getOrDefault(bitmap, 0L))
                .or(() -> Optional.ofNullable(selectedChunks.get(diskIndex)).map(ChunkSet::bytes))
                .orElseGet(() -> qmp.sizeInBytes(localNode));
    }

    private Stream<String> localNodeNames() {
        return diskIndexes.stream().map(sourceNodeName::apply);
    }

    private boolean allDisksHaveBitmap(String bitmap) {
        return localNodeNames().allMatch(localNode -> qmp.bitmapNames(localNode).contains(bitmap));
    }

    /**
     * Starts a mirror job. The job uses write-blocking mode, because it would otherwise never catch
     * up with a write-heavy guest. A failed job remains in QEMU until {@code PrimaryDetacher}
     * cancels it.
     */
    private void startMirrorJob(int diskIndex) {
        qmp.run(
                "blockdev-mirror",
                limits.mirrorArguments()
                        .put("job-id", PairQemuArguments.copyJobId(diskIndex, peerEpoch))
                        .put("device", QemuCommand.topNodeName(diskIndex))
                        .put("target", targetNodeName.apply(diskIndex))
                        .put("sync", resyncingIndexes.contains(diskIndex) ? "none" : "full")
                        .put("copy-mode", "write-blocking")
                        .put("on-source-error", "stop")
                        .put("on-target-error", "stop")
                        .put("auto-dismiss", false));
    }

    /**
     * Starts copying the blocks marked in the bitmap. The job sits below the mirror job in the
     * block graph. In that position, it sends a block's old data before the mirror job forwards a
     * newer write to that block. The bitmap is never cleared, so it still marks all changed blocks
     * if the resync is aborted.
     */
    private void startResyncJob(int diskIndex, String bitmap) {
        qmp.run(
                "blockdev-add",
                targetNodeFactory.create(
                        diskIndex, PairQemuArguments.resyncNodeName(diskIndex, peerEpoch)));
        qmp.run(
                "blockdev-backup",
                limits.backupArguments()
                        .put("job-id", PairQemuArguments.resyncJobId(diskIndex, peerEpoch))
                        .put("device", sourceNodeName.apply(diskIndex))
                        .put("target", PairQemuArguments.resyncNodeName(diskIndex, peerEpoch))
                        .put("sync", "bitmap")
                        .put("bitmap", bitmap)
                        .put("bitmap-mode", "never")
                        .put("on-target-error", "report")
                        // Without this option, a failure on the peer would fail the guest's write.
                        .put("on-cbw-error", "break-snapshot")
                        .put(
                                "filter-node-name",
                                PairQemuArguments.copyBeforeWriteNodeName(diskIndex, peerEpoch))
                        // Keep the job until the copy has been confirmed as complete.
                        .put("auto-finalize", false)
                        .put("auto-dismiss", false));
    }

    /**
     * Waits until the existing data has been copied and every new write reaches both servers.
     *
     * @return a user-facing summary of the work done
     */
    public String awaitReady(SyncProgressTracker progress, Runnable throwIfAborted) {
        progress.reportPercent(0);
        progress.resetStallTimer();
        var peerProbe =
                new PeerProbe(() -> targetNodeFactory.create(diskIndexes.getFirst(), "probe"));
        while (true) {
            throwIfAborted.run();
            var status = checkStatus();
            if (status.copyingJobIds.isEmpty()) {
                limits.lift(
                        diskIndexes.stream()
                                .map(diskIndex -> PairQemuArguments.copyJobId(diskIndex, peerEpoch))
                                .toList());
                finishResyncJobs();
                // Verify that no mirror job failed while the resync jobs were finishing.
                checkStatus();
                guard.ifPresent(SyncGuard::requireSourceNotDamaged);
                progress.reportPercent(100);
                var summary = summarize(status);
                log.info("{} {}", manifest.replicaId(), summary);
                return summary;
            }
            progress.reportPercent(
                    wereDisksCompared ? 50 + status.percent() / 2 : status.percent());
            if (status.isScanningForHoles && peerProbe.pollForResponse()) {
                progress.resetStallTimer();
            }
            progress.recordProgress(
                    status.position, status.copiedBytes, status.totalBytes - status.copiedBytes);
            limits.adjust(status.copiedBytes, status.copyingJobIds);
            Await.sleepMillis(POLL_MILLIS);
        }
    }

    /**
     * The combined progress of the jobs.
     *
     * @param position the sum of the jobs' byte offsets, including holes
     * @param copyingJobIds one job for each disk that is not in sync yet
     * @param isScanningForHoles whether a job is still scanning its disk for holes. QEMU reports no
     *     progress during that scan.
     */
    public record SyncStatus(
            long position,
            long copiedBytes,
            long totalBytes,
            List<String> copyingJobIds,
            boolean isScanningForHoles) {
        int percent() {
            return SyncProgressTracker.percent(copiedBytes, totalBytes);
        }
    }

    private String summarize(SyncStatus status) {
        if (resyncBitmap.isEmpty()) {
            return "copied the disks";
        }
        return wereDisksCompared
                ? selection.summarize(status.copiedBytes)
                : "copied the %d KiB that had changed on disk".formatted(status.copiedBytes / 1024);
    }

    /** Returns the current progress, or throws if any job has failed. */
    public SyncStatus checkStatus() {
        var jobs = qmp.blockJobs();
        var position = 0L;
        var copiedBytes = 0L;
        var totalBytes = 0L;
        var copyingJobIds = new ArrayList<String>();
        var isScanningForHoles = false;
        for (var diskIndex : diskIndexes) {
            var mirrorJob =
                    requireActive(
                            jobs.get(PairQemuArguments.copyJobId(diskIndex, peerEpoch)), diskIndex);
            boolean isResyncing = resyncingIndexes.contains(diskIndex);
            var job =
                    isResyncing
                            ? requireNoError(
                                    jobs.get(PairQemuArguments.resyncJobId(diskIndex, peerEpoch)),
                                    diskIndex)
                            : mirrorJob;
            long offset = job.path("offset").asLong(0);
            var allocation = allocationByDisk.get(diskIndex);
            position += offset;
            isScanningForHoles |=
                    !isResyncing
                            && job.path("len").asLong(0) == 0
                            && job.path("status").asString("").equals("running");
            copiedBytes += allocation == null ? offset : allocation.dataBytesBefore(offset);
            totalBytes +=
                    allocation == null ? job.path("len").asLong(0) : allocation.totalDataBytes();
            var resyncDone = !isResyncing || job.path("status").asString("").equals("pending");
            if (!resyncDone || !mirrorJob.path("status").asString("").equals("ready")) {
                copyingJobIds.add(job.path("device").asString(""));
            }
        }
        return new SyncStatus(position, copiedBytes, totalBytes, copyingJobIds, isScanningForHoles);
    }

    private void finishResyncJobs() {
        var resyncedIndexes = resyncingIndexes;
        if (resyncedIndexes.isEmpty()) {
            return;
        }
        for (var diskIndex : resyncedIndexes) {
            if (!new CopyBeforeWriteProbe(
                            qmp, PairQemuArguments.copyBeforeWriteNodeName(diskIndex, peerEpoch))
                    .isSnapshotIntact()) {
                throw syncFailure(
                        diskIndex,
                        "either the VM's own copy cannot be read, or the other server failed to store a block's old data before the guest overwrote it");
            }
            qmp.run("job-finalize", resyncJobArguments(diskIndex));
        }
        var ended =
                Await.until(
                        JOB_END_TIMEOUT,
                        () -> {
                            var jobs = qmp.blockJobs();
                            return resyncedIndexes.stream()
                                    .allMatch(diskIndex -> isResyncConcluded(jobs, diskIndex));
                        });
        if (!ended) {
            throw syncFailure(
                    resyncedIndexes.getFirst(), "timed out waiting for the job to finish");
        }
        resyncingIndexes = List.of();
        for (var diskIndex : resyncedIndexes) {
            qmp.run("job-dismiss", resyncJobArguments(diskIndex));
            qmp.deleteBlockNodes(List.of(PairQemuArguments.resyncNodeName(diskIndex, peerEpoch)));
        }
    }

    private ObjectNode resyncJobArguments(int diskIndex) {
        return QmpClient.arguments().put("id", PairQemuArguments.resyncJobId(diskIndex, peerEpoch));
    }

    private boolean isResyncConcluded(Map<String, JsonNode> jobs, int diskIndex) {
        return isConcluded(
                requireNoError(
                        jobs.get(PairQemuArguments.resyncJobId(diskIndex, peerEpoch)), diskIndex));
    }

    private static JsonNode requireActive(@Nullable JsonNode job, int diskIndex) {
        var checkedJob = requireNoError(job, diskIndex);
        if (isConcluded(checkedJob)) {
            throw syncFailure(diskIndex, "no reason given");
        }
        return checkedJob;
    }

    private static JsonNode requireNoError(@Nullable JsonNode job, int diskIndex) {
        var error = errorOf(job);
        if (job == null || !error.isEmpty()) {
            throw syncFailure(diskIndex, error);
        }
        return job;
    }

    private static String errorOf(@Nullable JsonNode job) {
        if (job == null) {
            return "the block job no longer exists";
        }
        return switch (job.path("io-status").asString("")) {
            case "failed" ->
                    "lost connection, read error on this server, or write error on the other";
            case "nospace" -> "the other server is out of disk space";
            default -> job.path("error").asString("");
        };
    }

    private static HypervisorException syncFailure(int diskIndex, String reason) {
        return new HypervisorException(
                "the sync of disk " + diskIndex + " failed: " + reason, true);
    }

    private static boolean isConcluded(JsonNode job) {
        return job.path("status").asString("").equals("concluded");
    }

    /**
     * Removes the local nodes' bitmaps. Call this before switching the guest to QEMU's quorum node,
     * which writes to both servers. The bitmaps would be incomplete after the switch, because they
     * do not record writes that go through the quorum node.
     */
    public void removeBitmaps() {
        qmp.runAll(
                bitmapsByNode.entrySet().stream()
                        .flatMap(entry ->
                                entry.getValue().stream()
                                        .map(name -> PairQmp.bitmapRef(entry.getKey(), name)))
                        .map(bitmap -> new Command("block-dirty-bitmap-remove", bitmap)));
    }

    /**
     * Completes the mirror jobs. In QEMU, canceling a job in the {@code ready} state lets it copy
     * the remaining data and then end normally.
     */
    public void finish() {
        qmp.runAll(mirrorJobCommands("block-job-cancel", "device"));
        var jobs = new AtomicReference<Map<String, JsonNode>>(Map.of());
        var ended =
                Await.until(
                        JOB_END_TIMEOUT,
                        () -> {
                            jobs.set(qmp.blockJobs());
                            return diskIndexes.stream()
                                    .allMatch(diskIndex ->
                                            hasEnded(findMirrorJob(jobs.get(), diskIndex)));
                        });
        for (var diskIndex : diskIndexes) {
            var error = errorOf(findMirrorJob(jobs.get(), diskIndex));
            if (!ended || !error.isEmpty()) {
                throw new HypervisorException(
                        "the sync of disk " + diskIndex + " did not finish cleanly: " + error,
                        true);
            }
        }
        qmp.runAll(mirrorJobCommands("job-dismiss", "id"));
    }

    private Stream<Command> mirrorJobCommands(String command, String jobIdKey) {
        return diskIndexes.stream()
                .map(diskIndex ->
                        new Command(
                                command,
                                QmpClient.arguments()
                                        .put(
                                                jobIdKey,
                                                PairQemuArguments.copyJobId(
                                                        diskIndex, peerEpoch))));
    }

    private @Nullable JsonNode findMirrorJob(Map<String, JsonNode> jobs, int diskIndex) {
        return jobs.get(PairQemuArguments.copyJobId(diskIndex, peerEpoch));
    }

    private static boolean hasEnded(@Nullable JsonNode job) {
        return job == null || isConcluded(job) || !errorOf(job).isEmpty();
    }
}
