package dev.belay.qemu.backup;

import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.Qcow2Tables;
import dev.belay.replica.HypervisorException;
import java.util.BitSet;
import tools.jackson.databind.JsonNode;

/**
 * Records which chunks of a disk image may hold nonzero data. The bitmap takes 64 KiB per TiB,
 * regardless of fragmentation.
 */
final class DataMap {
    static final int CHUNK_BITS = Qcow2Tables.CLUSTER_BITS;

    private final BitSet chunks = new BitSet();
    private long imageSize;
    private long dataBytes;

    /**
     * Appends the next extent that {@code qemu-img map} reports. The image size grows by the
     * extent's length.
     */
    void add(JsonNode extent) {
        long length = extent.path("length").asLong(0);
        // Extents must be contiguous, because data in a gap would silently be left out of the
        // backup.
        if (extent.path("start").asLong(-1) != imageSize || length <= 0) {
            throw new HypervisorException("qemu-img reported an invalid extent: " + extent, true);
        }
        if (!extent.path("zero").asBoolean(false)) {
            chunks.set(chunkAt(imageSize), chunkAt(imageSize + length - 1) + 1);
            dataBytes += length;
        }
        imageSize += length;
    }

    static int chunkAt(long offset) {
        return Math.toIntExact(offset >> CHUNK_BITS);
    }

    long imageSize() {
        return imageSize;
    }

    long dataBytes() {
        return dataBytes;
    }

    /** Returns the chunks in which either image has data, limited to the size of this image. */
    BitSet union(DataMap other) {
        var union = other.chunks.get(0, chunkAt(imageSize - 1) + 1);
        union.or(chunks);
        return union;
    }

    /** Returns a map in which the changed chunks count as data. */
    static DataMap of(ChunkSet changes) {
        var map = new DataMap();
        map.imageSize = changes.diskSize();
        map.dataBytes = changes.bytes();
        changes.ranges()
                .forEach(range ->
                        map.chunks.set(chunkAt(range.from()), chunkAt(range.end() - 1) + 1));
        return map;
    }

    BitSet chunks() {
        return (BitSet) chunks.clone();
    }
}
