package dev.belay.qemu.mirror;

import dev.belay.os.SparseFile;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.file.Path;
import java.util.BitSet;

/**
 * Records which chunks of a disk contained data when the disk was scanned; later guest writes are
 * not reflected. Progress and time estimates count only these chunks, because holes are copied
 * almost instantly.
 */
final class DiskAllocation {
    private final long chunkSize;
    private final BitSet dataChunks;

    private DiskAllocation(long chunkSize, BitSet dataChunks) {
        this.chunkSize = chunkSize;
        this.dataChunks = dataChunks;
    }

    /**
     * Scans the file for data. If holes cannot be detected, the whole file counts as data. This
     * method blocks.
     */
    static DiskAllocation scan(Path diskFile, Runnable checkAborted) {
        long size = diskFile.toFile().length();
        long chunkSize = DiskChecksums.chunkSize(size);
        try {
            return new DiskAllocation(
                    chunkSize,
                    SparseFile.dataChunks(
                            diskFile,
                            chunkSize,
                            chunk -> {
                                checkAborted.run();
                                return chunk;
                            }));
        } catch (IOException e) {
            var allChunks = new BitSet();
            allChunks.set(0, Math.toIntExact(Math.ceilDiv(size, chunkSize)));
            return new DiskAllocation(chunkSize, allChunks);
        }
    }

    long dataBytesBefore(long offset) {
        int fullChunks = Math.toIntExact(offset / chunkSize);
        return dataChunks.get(0, fullChunks).cardinality() * chunkSize
                + (dataChunks.get(fullChunks) ? offset % chunkSize : 0);
    }

    long totalDataBytes() {
        return dataChunks.cardinality() * chunkSize;
    }
}
