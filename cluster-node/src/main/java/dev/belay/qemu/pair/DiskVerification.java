package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.job.ProgressStream;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.mirror.DiskComparison;
import dev.belay.qemu.mirror.PeerChecksumClient;
import dev.belay.qemu.replica.ChangeTracker;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.CopyTimeEstimator;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.replication.SyncThrottle;
import dev.belay.qemu.replication.SyncTicket;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;

/**
 * Compares a running VM's local disks with their copies on the peer server. All methods block.
 *
 * <p>The comparison starts with checksums. A checksum mismatch may be caused by a concurrent guest
 * write, so each mismatched chunk is then read from both servers. A sector counts as different only
 * if its two copies are unequal and neither copy changes when the writes in flight complete.
 */
public final class DiskVerification {
    private static final int SECTOR_BYTES = 512;
    private static final int READ_BYTES = 1 << 20;

    /**
     * A single reread is not enough. A guest may change a sector and then change it back, which
     * makes the sector appear unchanged.
     */
    private static final int MAX_REREADS = 8;

    /**
     * The comparison stops counting bytes once this many reads have found differences. A resync
     * still copies all mismatched chunks.
     */
    private static final int MAX_DIFFERING_READS = 100;

    private static final int CHECKSUM_PHASE_PERCENT = 90;

    private final QemuSettings settings;
    private final PairMember member;
    private final Manifest manifest;
    private final BooleanSupplier isCanceled;
    private Map<Integer, ChunkSet> mismatchedChunks = Map.of();

    public DiskVerification(QemuSettings settings, PairMember member, BooleanSupplier isCanceled) {
        this.settings = settings;
        this.member = member;
        this.manifest = member.replica().manifest();
        this.isCanceled = isCanceled;
    }

    /**
     * Waits for a free slot in the server's queue for large disk jobs, and compares the disks.
     * Returns a lower bound for the number of differing bytes, by disk name.
     */
    public Map<String, Long> compare(BulkQueue queue, ProgressStream listener) throws IOException {
        var percent = new AtomicInteger();
        var estimator =
                new CopyTimeEstimator(transfer ->
                        transfer.waitingFor()
                                .ifPresentOrElse(
                                        listener::reportWaiting,
                                        () ->
                                                listener.reportBytes(
                                                        percent.get(),
                                                        transfer.bytes(),
                                                        transfer.totalBytes())));
        try (var queueTicket = SyncTicket.forVerification(queue, manifest.spec())) {
            return compare(
                    new SyncProgressTracker(
                            SyncStage.MIRROR,
                            settings.pairs().stallTimeout(),
                            new SyncContext(
                                    (_, percentDone) -> percent.set(percentDone),
                                    estimator,
                                    queueTicket,
                                    SyncThrottle.none()),
                            0));
        }
    }

    private Map<String, Long> compare(SyncProgressTracker progress) throws IOException {
        progress.awaitLocalTransferSlot(this::checkNotAborted);
        var checksumClient =
                new PeerChecksumClient(settings, manifest, member.state().secondaryAddress());
        checksumClient.requestChecksums();
        try (Closeable _ = checksumClient::cancelRequest) {
            mismatchedChunks =
                    checksumClient.findDifferences(
                            progress, CHECKSUM_PHASE_PERCENT, this::checkNotAborted);
        }
        var differingBytesByDisk = new LinkedHashMap<String, Long>();
        for (var entry : mismatchedChunks.entrySet()) {
            differingBytesByDisk.put(
                    manifest.spec().disks().get(entry.getKey()).name(),
                    countDifferingBytes(entry.getKey(), entry.getValue(), progress));
        }
        checkNotAborted();
        if (differingBytesByDisk.values().stream().allMatch(bytes -> bytes == 0)) {
            Files.deleteIfExists(differencesMarker(member));
        }
        return differingBytesByDisk;
    }

    private long countDifferingBytes(int diskIndex, ChunkSet chunks, SyncProgressTracker progress)
            throws IOException {
        long totalBytes = chunks.ranges().mapToLong(DiskChecksums.Range::length).sum();
        long checkedBytes = 0;
        progress.resetStallTimer();
        long differingBytes = 0;
        int differingReads = 0;
        try (var localDisk =
                        NbdClient.open(
                                settings.nbdAddress(),
                                manifest.nbdPort(),
                                QemuCommand.exportName(
                                        manifest.spec(), diskIndex, manifest.replicaId().epoch()));
                var peerDisk = member.openPeerDisk(diskIndex)) {
            for (var ranges = chunks.ranges().iterator(); ranges.hasNext(); ) {
                var range = ranges.next();
                for (long offset = range.from();
                        offset < range.end() && differingReads < MAX_DIFFERING_READS;
                        offset += READ_BYTES) {
                    checkNotAborted();
                    int length = (int) Math.min(READ_BYTES, range.end() - offset);
                    long sectorCount = countDifferingSectors(localDisk, peerDisk, offset, length);
                    checkedBytes += length;
                    progress.recordProgress(checkedBytes, totalBytes - checkedBytes);
                    differingBytes += sectorCount * SECTOR_BYTES;
                    differingReads += sectorCount > 0 ? 1 : 0;
                }
            }
        }
        return differingBytes;
    }

    private int countDifferingSectors(
            NbdClient localDisk, NbdClient peerDisk, long offset, int length) throws IOException {
        var localData = localDisk.read(offset, length);
        byte[] peerData;
        try {
            peerData = peerDisk.read(offset, length);
        } catch (NbdClient.DiskErrorException _) {
            // Count a read error as one differing sector, because rewriting the data in a resync
            // may repair the peer's copy.
            return 1;
        }
        var differingSectors = unequalSectors(localData, peerData);
        for (int round = 0; round < MAX_REREADS && !differingSectors.isEmpty(); round++) {
            member.qmp().drain();
            differingSectors.andNot(unequalSectors(localData, localDisk.read(offset, length)));
            differingSectors.andNot(unequalSectors(peerData, peerDisk.read(offset, length)));
        }
        return differingSectors.cardinality();
    }

    private static BitSet unequalSectors(byte[] left, byte[] right) {
        var sectors = new BitSet();
        for (int offset = 0; offset < left.length; offset += SECTOR_BYTES) {
            int end = Math.min(left.length, offset + SECTOR_BYTES);
            sectors.set(
                    offset / SECTOR_BYTES, !Arrays.equals(left, offset, end, right, offset, end));
        }
        return sectors;
    }

    /**
     * Reports the peer as lost, so that the cluster stops treating the peer's copy as valid (safety
     * rule 2). The subsequent resync repairs the differences. Must run on the VM's work queue.
     */
    public void markPeerOutdated() throws IOException {
        recordDifferences();
        member.peerLossHandler().onPeerLost("verification found that its disk copy differs");
    }

    /**
     * Records the differences so that the next resync or live migration copies them. Otherwise, a
     * guest that migrates to the peer would see its data change. Must run on the VM's work queue.
     */
    public void recordDifferences() throws IOException {
        markMismatchedChunksDirty();
        Files.writeString(differencesMarker(member), "");
        // The sync points wrongly say that the copies are equal. The marker prevents new ones.
        for (var map : ChangeTracker.mapsOf(settings, manifest.spec()).values()) {
            map.reset();
        }
    }

    private void markMismatchedChunksDirty() {
        checkNotAborted();
        var peerEpoch = member.state().peer().epoch();
        var comparison =
                new DiskComparison(
                        settings,
                        manifest,
                        member.qmp(),
                        peerEpoch,
                        manifest.spec().mirroredDiskIndexes());
        mismatchedChunks.forEach((diskIndex, chunks) -> {
            var quorumBlockNode = PairQemuArguments.quorumNodeName(diskIndex, peerEpoch);
            member.qmp().addBitmap(quorumBlockNode, PairQemuArguments.diffBitmapName(peerEpoch));
            comparison.markDirty(diskIndex, quorumBlockNode, chunks, () -> {});
        });
    }

    /**
     * Returns whether the primary's last verification found differences that are still unrepaired.
     */
    public static boolean hasDifferences(PairMember member) {
        return member.writesToBothCopies() && Files.exists(differencesMarker(member));
    }

    private static Path differencesMarker(PairMember member) {
        return member.replica().files().differencesMarker(member.state().peer().epoch());
    }

    private void checkNotAborted() {
        if (isCanceled.getAsBoolean() || !member.writesToBothCopies()) {
            throw new HypervisorException(
                    isCanceled.getAsBoolean()
                            ? "it was canceled"
                            : "replication was interrupted. Try again when the VM is protected",
                    false);
        }
    }
}
