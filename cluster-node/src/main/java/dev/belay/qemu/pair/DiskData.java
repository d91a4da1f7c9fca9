package dev.belay.qemu.pair;

import dev.belay.os.SparseFile;
import dev.belay.qemu.disk.LegSums;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;

/**
 * Where a disk holds data. Its holes are copied in no time, so that only the data tells how far a
 * copy is, and how long it will still take. What a guest writes since counts for nothing here.
 */
final class DiskData {
    private final long chunk;
    private final BitSet chunks;

    private DiskData(long chunk, BitSet chunks) {
        this.chunk = chunk;
        this.chunks = chunks;
    }

    /** Blocks. A disk whose holes nobody tells counts as full. */
    static DiskData of(Path leg, Runnable checkAborted) {
        long size = leg.toFile().length();
        long chunk = LegSums.chunk(size);
        try {
            return new DiskData(chunk, SparseFile.data(leg, chunk, checkAborted));
        } catch (IOException e) {
            var all = new BitSet();
            all.set(0, Math.toIntExact(Math.ceilDiv(size, chunk)));
            return new DiskData(chunk, all);
        }
    }

    /** Bytes of data in the first part of the disk, which is so long. */
    long before(long length) {
        int whole = Math.toIntExact(length / chunk);
        return chunks.get(0, whole).cardinality() * chunk
                + (chunks.get(whole) ? length % chunk : 0);
    }

    long total() {
        return chunks.cardinality() * chunk;
    }
}
