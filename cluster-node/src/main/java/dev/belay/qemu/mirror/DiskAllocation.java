package dev.belay.qemu.mirror;

import dev.belay.os.SparseFile;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;

/**
 * A snapshot of which chunks of a disk contain data. Holes are copied almost instantly, so progress
 * and time estimates count only data. Later guest writes are not reflected.
 */
final class DiskAllocation {
    private final long chunkSize;
    private final BitSet dataChunks;

    private DiskAllocation(long chunkSize, BitSet dataChunks) {
        this.chunkSize = chunkSize;
        this.dataChunks = dataChunks;
    }

    /**
     * Scans the file. If holes cannot be detected, the whole file counts as data. This method
     * blocks.
     */
    static DiskAllocation scan(Path diskFile, Runnable checkAborted) {
        long size = diskFile.toFile().length();
        long chunkSize = DiskChecksums.chunkSize(size);
        try {
            return new DiskAllocation(
                    chunkSize, SparseFile.dataChunks(diskFile, chunkSize, checkAborted));
        } catch (IOException e) {
            var allChunks = new BitSet();
            allChunks.set(0, Math.toIntExact(Math.ceilDiv(size, chunkSize)));
            return new DiskAllocation(chunkSize, allChunks);
        }
    }

    /** Returns the number of data bytes before the given offset. */
    long dataBytesBefore(long offset) {
        int fullChunks = Math.toIntExact(offset / chunkSize);
        return dataChunks.get(0, fullChunks).cardinality() * chunkSize
                + (dataChunks.get(fullChunks) ? offset % chunkSize : 0);
    }

    long totalDataBytes() {
        return dataChunks.cardinality() * chunkSize;
    }
}
