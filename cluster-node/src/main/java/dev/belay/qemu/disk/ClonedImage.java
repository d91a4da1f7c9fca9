package dev.belay.qemu.disk;

import dev.belay.backup.BackupDirectory;
import dev.belay.model.ByteProgress;
import dev.belay.os.SparseFile;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * An ordinary qcow2 image whose data shares its blocks with a raw disk (reflinks). The disk's bytes
 * follow the metadata in order, so they can also be cloned back. qemu-img cannot create this
 * layout.
 *
 * <p>The clusters are: header, refcount table, L1 table, L2 tables, refcount blocks, data. See
 * docs/interop/qcow2 in QEMU. All methods block.
 */
public record ClonedImage(Path file, long diskBytes) {
    private static final long CLUSTER_BYTES = Qcow2Tables.CLUSTER_BYTES;
    private static final long REFCOUNTS_PER_BLOCK = CLUSTER_BYTES / Short.BYTES;

    /** Guest writes wait during a step, which takes long if the range is fragmented. */
    private static final int CLUSTERS_PER_STEP = 4;

    /**
     * Returns the image if it belongs to a snapshot and still has the layout that this class wrote.
     */
    static Optional<ClonedImage> find(Path file) {
        var backup = new BackupDirectory(file.resolveSibling(""));
        var name = String.valueOf(file.getFileName());
        long fileBytes = file.toFile().length();
        return backup.manifest()
                .map(manifest -> manifest.files().get(name))
                .filter(checksum -> checksum.lacksHash() && checksum.bytes() == fileBytes)
                .flatMap(_ -> backup.virtualSizeBytes(name))
                .map(size -> new ClonedImage(file, size))
                .filter(image -> image.fileBytes() == fileBytes);
    }

    /** Returns where the disk's first byte is in the file. */
    public long dataOffset() {
        return Qcow2Tables.endOffset(diskBytes) + refcountBlockCount() * CLUSTER_BYTES;
    }

    /** The extra block covers the metadata. */
    private long refcountBlockCount() {
        return Math.ceilDiv(diskBytes, CLUSTER_BYTES * REFCOUNTS_PER_BLOCK) + 1;
    }

    private long fileBytes() {
        return dataOffset() + Math.ceilDiv(diskBytes, CLUSTER_BYTES) * CLUSTER_BYTES;
    }

    /** Fills the empty file, without metadata. Throws if the file system cannot clone the disk. */
    public void cloneFrom(Path disk, Consumer<ByteProgress> progress) throws IOException {

        cloneData(disk, 0, file, dataOffset(), progress);
    }

    /** Creates a raw disk. Throws if the file system cannot clone the image. */
    void cloneTo(Path disk, Consumer<ByteProgress> progress) throws IOException {
        try (var out = new RandomAccessFile(disk.toFile(), "rw")) {
            out.setLength(diskBytes);
        }
        cloneData(file, dataOffset(), disk, 0, progress);
    }

    private void cloneData(
            Path source,
            long sourceOffset,
            Path target,
            long targetOffset,
            Consumer<ByteProgress> progress)
            throws IOException {
        // Fail early, because searching a large disk for data takes long.
        SparseFile.cloneRange(
                source, sourceOffset, target, targetOffset, Math.min(CLUSTER_BYTES, diskBytes));
        var clusters = dataClusters(source, sourceOffset);
        for (int first = clusters.nextSetBit(1);
                first >= 0;
                first = clusters.nextSetBit(first + CLUSTERS_PER_STEP)) {
            long offset = first * CLUSTER_BYTES;
            SparseFile.cloneRange(
                    source,
                    sourceOffset + offset,
                    target,
                    targetOffset + offset,
                    Math.min(CLUSTERS_PER_STEP * CLUSTER_BYTES, diskBytes - offset));
            progress.accept(new ByteProgress(offset, diskBytes));
        }
    }

    private BitSet dataClusters(Path path, long offset) throws IOException {
        return SparseFile.dataChunks(path, CLUSTER_BYTES)
                .get(
                        (int) (offset / CLUSTER_BYTES),
                        (int) Math.ceilDiv(offset + diskBytes, CLUSTER_BYTES));
    }

    /** Completes the image. Call this after all data is in place. */
    public void writeMetadata() throws IOException {
        var clusters = dataClusters(file, dataOffset());
        int metadataClusters = (int) (dataOffset() / CLUSTER_BYTES);
        try (var out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(fileBytes());
            Qcow2Tables.writeHeader(out, diskBytes, 0, "");
            Qcow2Tables.writeLinearMapping(out, diskBytes, clusters, dataOffset());
            out.seek(Qcow2Tables.REFCOUNT_TABLE_OFFSET);
            for (long block = 0; block < refcountBlockCount(); block++) {
                out.writeLong(Qcow2Tables.endOffset(diskBytes) + block * CLUSTER_BYTES);
            }
            out.seek(Qcow2Tables.endOffset(diskBytes));
            var refcounts =
                    new DataOutputStream(
                            new BufferedOutputStream(Channels.newOutputStream(out.getChannel())));
            for (int cluster = -metadataClusters; cluster < clusters.length(); cluster++) {
                refcounts.writeShort(cluster < 0 || clusters.get(cluster) ? 1 : 0);
            }
            refcounts.flush();
        }
    }
}
