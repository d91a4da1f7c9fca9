package dev.belay.qemu.pair;

import dev.belay.os.SparseFile;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;

/**
 * Where a disk holds data. Its holes are copied in no time, so that only the data tells how far a
 * copy is, and how long it will still take. What a guest writes since counts for nothing here.
 */
final class DiskAllocation {
    private final long chunkSize;
    private final BitSet dataChunks;

    private DiskAllocation(long chunkSize, BitSet dataChunks) {
        this.chunkSize = chunkSize;
        this.dataChunks = dataChunks;
    }

    /** Blocks. A disk whose holes nobody tells counts as full. */
    static DiskAllocation of(Path diskFile, Runnable checkAborted) {
        long size = diskFile.toFile().length();
        long chunkSize = DiskChecksums.chunkSize(size);
        try {
            return new DiskAllocation(chunkSize, SparseFile.dataChunks(diskFile, chunkSize, checkAborted));
        } catch (IOException e) {
            var allChunks = new BitSet();
            allChunks.set(0, Math.toIntExact(Math.ceilDiv(size, chunkSize)));
            return new DiskAllocation(chunkSize, allChunks);
        }
    }

    /** Bytes of data in the first part of the disk, which is so long. */
    long bytesBefore(long offset) {
        int fullChunks = Math.toIntExact(offset / chunkSize);
        return dataChunks.get(0, fullChunks).cardinality() * chunkSize
                + (dataChunks.get(fullChunks) ? offset % chunkSize : 0);
    }

    long totalBytes() {
        return dataChunks.cardinality() * chunkSize;
    }
}
