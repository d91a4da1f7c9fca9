package dev.belay.qemu.backup;

import dev.belay.qemu.disk.Qcow2Tables;
import java.io.IOException;
import java.io.RandomAccessFile;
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
    private static final long EXTERNAL_DATA_FILE_FLAG = 1L << 2;

    private ChunkOverlayImage() {}

    /**
     * Writes the image, and returns the options with which qemu-img opens it.
     *
     * @param earlierBackup qemu-img's name for the earlier backup's image
     */
    static Map<String, Object> write(
            Path file, RawDisk disk, long diskBytes, BitSet selectedChunks, String earlierBackup)
            throws IOException {
        try (var out = new RandomAccessFile(file.toFile(), "rw")) {
            out.setLength(0);
            Qcow2Tables.writeHeader(out, diskBytes, EXTERNAL_DATA_FILE_FLAG, earlierBackup);
            Qcow2Tables.writeLinearMapping(out, diskBytes, selectedChunks, 0);
            out.setLength(Qcow2Tables.endOffset(diskBytes));
        }
        return Map.of(
                "driver", "qcow2",
                "file", Map.of("driver", "file", "filename", file.toString()),
                "data-file", disk.blockdevOptions());
    }
}
