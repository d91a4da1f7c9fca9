package dev.belay.qemu.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.Map;

/**
 * Writes a temporary qcow2 overlay on top of an earlier backup. Selected chunks come from a raw
 * disk, and the rest come from the backup. The overlay holds only metadata and uses the disk as its
 * external data file.
 *
 * <p>The overlay speeds up {@code qemu-img rebase}, which normally compares the old and new backing
 * files in full, including holes. When an image is rebased from the overlay onto the earlier
 * backup, qemu-img compares only the selected chunks.
 *
 * <p>The overlay file consists of the header, the refcount table, the L1 table and the L2 tables.
 * The refcount table stays empty: QEMU needs refcounts only for writing, and never writes to the
 * overlay. See docs/interop/qcow2 in QEMU.
 */
final class ChunkOverlayImage {
    private static final long CLUSTER_BYTES = 1L << DataMap.CHUNK_BITS;
    private static final long REFCOUNT_TABLE_OFFSET = CLUSTER_BYTES;
    private static final long L1_OFFSET = 2 * CLUSTER_BYTES;
    private static final long L2_OFFSET = 3 * CLUSTER_BYTES;
    private static final int MAGIC = 0x514649fb;
    private static final int HEADER_BYTES = 104;
    private static final int BACKING_NAME_OFFSET = 512;
    private static final long EXTERNAL_DATA_FILE_FLAG = 1L << 2;
    private static final long IN_USE_FLAG = 1L << 63;
    private static final int ENTRIES_PER_WRITE = 8192;

    private ChunkOverlayImage() {}

    /**
     * Writes the image, and returns the {@code json:} file name to pass to qemu-img.
     *
     * @param earlierBackup the path of the earlier backup's image, relative to the new file's
     *     directory
     */
    static String write(
            Path file, RawDisk disk, long diskBytes, BitSet selectedChunks, Path earlierBackup)
            throws IOException {
        int l2TableCount =
                Math.toIntExact(
                        Math.ceilDiv(diskBytes, CLUSTER_BYTES * (CLUSTER_BYTES / Long.BYTES)));
        try (var out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(0);
            out.write(header(diskBytes, l2TableCount, earlierBackup));
            out.seek(L1_OFFSET);
            for (int table = 0; table < l2TableCount; table++) {
                out.writeLong(IN_USE_FLAG | (L2_OFFSET + table * CLUSTER_BYTES));
            }
            out.seek(L2_OFFSET);
            var entries = ByteBuffer.allocate(ENTRIES_PER_WRITE * Long.BYTES);
            for (int firstChunk = 0;
                    firstChunk < selectedChunks.length();
                    firstChunk += ENTRIES_PER_WRITE) {
                entries.clear();
                for (int chunk = firstChunk; entries.hasRemaining(); chunk++) {
                    entries.putLong(
                            selectedChunks.get(chunk) ? IN_USE_FLAG | (chunk * CLUSTER_BYTES) : 0);
                }
                out.write(entries.array());
            }
            out.setLength(L2_OFFSET + l2TableCount * CLUSTER_BYTES);
        }
        return "json:"
                + StoredJson.MAPPER.writeValueAsString(
                        Map.of(
                                "driver", "qcow2",
                                "file", Map.of("driver", "file", "filename", file.toString()),
                                "data-file", disk.blockdevOptions(),
                                "backing", Map.of("driver", "qcow2")));
    }

    private static byte[] header(long diskBytes, int l2TableCount, Path earlierBackup) {
        var backingName = earlierBackup.toString().getBytes(UTF_8);
        var header = ByteBuffer.allocate(BACKING_NAME_OFFSET + backingName.length);
        header.putInt(MAGIC).putInt(3); // The format's version.
        header.putLong(BACKING_NAME_OFFSET).putInt(backingName.length);
        header.putInt(DataMap.CHUNK_BITS).putLong(diskBytes);
        header.putInt(0); // No encryption.
        header.putInt(l2TableCount).putLong(L1_OFFSET);
        header.putLong(REFCOUNT_TABLE_OFFSET).putInt(1);
        header.putInt(0).putLong(0); // No snapshots.
        header.putLong(EXTERNAL_DATA_FILE_FLAG).putLong(0).putLong(0); // The feature bits.
        header.putInt(4); // 16-bit refcounts.
        header.putInt(HEADER_BYTES);
        return header.put(BACKING_NAME_OFFSET, backingName).array();
    }
}
