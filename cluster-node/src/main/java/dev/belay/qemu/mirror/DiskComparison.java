package dev.belay.qemu.mirror;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.spec.DiskKind;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the blocks in which a VM's disk copies on another server (the peer) differ from the local
 * copies. This is needed when QEMU has no record of which writes the peer has missed. All methods
 * block.
 *
 * <p>The result is a bitmap of all blocks that must be copied. First, the bitmap starts tracking
 * the guest's writes. Then the disks are compared, and the differing blocks are added to the
 * bitmap. The peer's copies need no tracking, because they do not change during the comparison.
 */
public final class DiskComparison {
    private static final Logger log = LoggerFactory.getLogger(DiskComparison.class);

    /**
     * Limits the number of ranges that are marked dirty. Each range needs a command that occupies
     * QEMU's main loop for a millisecond.
     */
    private static final int MAX_RANGES = 20_000;

    /** Stays below QEMU's maximum request size. */
    private static final long MAX_WRITE_BYTES = 1L << 30;

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final Epoch peerEpoch;
    private final List<Integer> diskIndexes;
    private final String bitmapName;
    private final IntFunction<String> sourceNodeName;

    public DiskComparison(
            QemuSettings settings,
            Manifest manifest,
            PairQmp qmp,
            Epoch peerEpoch,
            List<Integer> diskIndexes,
            IntFunction<String> sourceNodeName) {
        this.sourceNodeName = sourceNodeName;
        this.settings = settings;
        this.manifest = manifest;
        this.qmp = qmp;
        this.peerEpoch = peerEpoch;
        this.diskIndexes = diskIndexes;
        this.bitmapName = PairQemuArguments.diffBitmapName(peerEpoch);
    }

    /**
     * Compares the disks. If there is a result, each local copy's {@link
     * PairQemuArguments#diffBitmapName} bitmap marks the blocks to copy and keeps tracking writes.
     * Otherwise, a full sync is needed.
     */
    Optional<PeerChecksumClient.Differences> tryCompare(
            PairAddress peerAddress,
            Supplier<Map<Integer, ChunkSet>> selection,
            SyncProgressTracker progress,
            Runnable throwIfAborted) {
        try {
            if (diskIndexes.isEmpty() || !diskIndexes.stream().allMatch(this::writesToLocalCopy)) {
                return Optional.empty();
            }
            var checksumClient = new PeerChecksumClient(settings, manifest, peerAddress);
            // Select only after tracking has begun, so that no write falls between the two.
            diskIndexes.forEach(diskIndex -> qmp.addBitmap(localNodeName(diskIndex), bitmapName));
            try {
                checksumClient.requestChecksums(selection.get());
            } catch (IOException e) {
                log.debug("{} has no existing disk copy to compare with", manifest.replicaId(), e);
                return Optional.empty();
            }

            // The comparison counts as the first 50% of the progress, and copying the differences
            // as the rest.
            var differences = checksumClient.findDifferences(progress, 50, throwIfAborted);
            differences
                    .chunks()
                    .forEach((diskIndex, chunks) ->
                            markDirty(diskIndex, localNodeName(diskIndex), chunks, throwIfAborted));

            return Optional.of(differences);
        } catch (IOException | RuntimeException e) {
            throwIfAborted.run();
            log.warn(
                    "{}: disk comparison failed; falling back to a full sync",
                    manifest.replicaId(),
                    e);
            return Optional.empty();
        }
    }

    /**
     * A comparison is useful only if the guest writes directly to the local copy. Otherwise that
     * copy and its bitmap miss writes.
     */
    private boolean writesToLocalCopy(int diskIndex) {
        return manifest.spec().disks().get(diskIndex).kind() == DiskKind.MIRRORED
                && qmp.blockNodes()
                        .getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of())
                        .containsValue(localNodeName(diskIndex));
    }

    private String localNodeName(int diskIndex) {
        return sourceNodeName.apply(diskIndex);
    }

    /**
     * Marks chunks in a block node's {@link PairQemuArguments#diffBitmapName} bitmap. QMP cannot
     * set bits directly, so this method writes to a null disk and merges that disk's bitmap.
     */
    public void markDirty(
            int diskIndex, String blockNode, ChunkSet chunks, Runnable throwIfAborted) {
        var scratchNode = PairQemuArguments.scratchNodeName(diskIndex, peerEpoch);
        qmp.run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "null-co")
                        .put("node-name", scratchNode)
                        .put("size", qmp.sizeInBytes(blockNode)));
        try {
            qmp.addBitmap(scratchNode, bitmapName);
            long expectedBytes = 0;
            for (var range : chunks.coveringRanges(MAX_RANGES)) {
                for (long offset = 0; offset < range.length(); offset += MAX_WRITE_BYTES) {
                    throwIfAborted.run();
                    writeZeroes(
                            scratchNode,
                            range.from() + offset,
                            Math.min(MAX_WRITE_BYTES, range.length() - offset));
                }
                expectedBytes += range.length();
            }
            // QMP does not report whether these writes succeeded. Check that they set the expected
            // bits.
            long markedBytes = qmp.dirtyBytesByBitmap(scratchNode).getOrDefault(bitmapName, 0L);
            if (markedBytes < expectedBytes) {
                throw new HypervisorException(
                        "QEMU marked only %d of %d bytes as dirty"
                                .formatted(markedBytes, expectedBytes),
                        true);
            }
            qmp.mergeBitmaps(scratchNode, List.of(bitmapName), blockNode, bitmapName);
        } finally {
            qmp.deleteBlockNodes(List.of(scratchNode));
        }
    }

    private void writeZeroes(String blockNode, long from, long length) {
        qmp.run(
                "human-monitor-command",
                QmpClient.arguments()
                        .put(
                                "command-line",
                                "qemu-io %s \"write -q -z %d %d\""
                                        .formatted(blockNode, from, length)));
    }
}
