package dev.belay.qemu.disk;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.util.BitSet;

/**
 * Writes the header and the mapping tables of a qcow2 image whose data is stored in disk order. See
 * docs/interop/qcow2 in QEMU.
 */
public final class Qcow2Tables {
    /** A cluster is 2 MiB, the largest size that qcow2 supports. */
    public static final int CLUSTER_BITS = 21;

    static final long CLUSTER_BYTES = 1L << CLUSTER_BITS;
    static final long REFCOUNT_TABLE_OFFSET = CLUSTER_BYTES;
    private static final long L1_OFFSET = 2 * CLUSTER_BYTES;
    private static final long L2_OFFSET = 3 * CLUSTER_BYTES;
    private static final int MAGIC = 0x514649fb;
    private static final int HEADER_BYTES = 104;
    private static final int BACKING_NAME_OFFSET = 512;
    private static final long IN_USE_FLAG = 1L << 63;
    private static final int ENTRIES_PER_WRITE = 8192;

    private Qcow2Tables() {}

    /** Returns the offset just after the last table. */
    public static long endOffset(long diskBytes) {
        return L2_OFFSET + l2TableCount(diskBytes) * CLUSTER_BYTES;
    }

    private static int l2TableCount(long diskBytes) {
        return Math.toIntExact(
                Math.ceilDiv(diskBytes, CLUSTER_BYTES * (CLUSTER_BYTES / Long.BYTES)));
    }

    /**
     * Writes the header.
     *
     * @param backingFile empty for none
     */
    public static void writeHeader(
            RandomAccessFile out, long diskBytes, long incompatibleFeatures, String backingFile)
            throws IOException {
        var backingName = backingFile.getBytes(UTF_8);
        var header = ByteBuffer.allocate(BACKING_NAME_OFFSET + backingName.length);
        header.putInt(MAGIC).putInt(3); // The format's version.
        header.putLong(backingFile.isEmpty() ? 0 : BACKING_NAME_OFFSET).putInt(backingName.length);
        header.putInt(CLUSTER_BITS).putLong(diskBytes);
        header.putInt(0); // No encryption.
        header.putInt(l2TableCount(diskBytes)).putLong(L1_OFFSET);
        header.putLong(REFCOUNT_TABLE_OFFSET).putInt(1);
        header.putInt(0).putLong(0); // No snapshots.
        header.putLong(incompatibleFeatures).putLong(0).putLong(0);
        header.putInt(4); // 16-bit refcounts.
        header.putInt(HEADER_BYTES);
        out.seek(0);
        out.write(header.put(BACKING_NAME_OFFSET, backingName).array());
    }

    /**
     * Maps each given cluster to its own offset plus {@code dataOffset}. The others stay
     * unallocated.
     */
    public static void writeLinearMapping(
            RandomAccessFile out, long diskBytes, BitSet clusters, long dataOffset)
            throws IOException {
        out.seek(L1_OFFSET);
        for (int table = 0; table < l2TableCount(diskBytes); table++) {
            out.writeLong(IN_USE_FLAG | (L2_OFFSET + table * CLUSTER_BYTES));
        }
        out.seek(L2_OFFSET);
        var entries = ByteBuffer.allocate(ENTRIES_PER_WRITE * Long.BYTES);
        for (int first = 0; first < clusters.length(); first += ENTRIES_PER_WRITE) {
            entries.clear();
            for (int cluster = first; entries.hasRemaining(); cluster++) {
                entries.putLong(
                        clusters.get(cluster)
                                ? IN_USE_FLAG | (dataOffset + cluster * CLUSTER_BYTES)
                                : 0);
            }
            out.write(entries.array());
        }
    }
}
