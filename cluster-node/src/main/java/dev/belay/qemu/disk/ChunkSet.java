package dev.belay.qemu.disk;

import dev.belay.decision.DiskRange;
import dev.belay.qemu.disk.DiskChecksums.Range;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A set of a disk's chunks, the equally sized pieces for which checksums are computed. It takes at
 * most 32 KiB of memory, no matter how scattered the chunks are.
 */
public final class ChunkSet {
    private final long diskSize;
    private final long chunkSize;
    private final BitSet chunks;

    public ChunkSet(long diskSize, BitSet chunks) {
        this.diskSize = diskSize;
        this.chunkSize = DiskChecksums.chunkSize(diskSize);
        this.chunks = chunks;
    }

    /** Returns one byte range for each run of adjacent chunks, in order. */
    public Stream<Range> ranges() {
        return mergedRanges(0);
    }

    /**
     * Returns at most {@code maxRanges} byte ranges that cover all chunks. If necessary, nearby
     * ranges are merged, including the gaps between them.
     */
    public List<Range> coveringRanges(int maxRanges) {
        int maxGapChunks = 0;
        while (mergedRanges(maxGapChunks).count() > maxRanges) {
            maxGapChunks = Math.max(1, 2 * maxGapChunks);
        }
        return mergedRanges(maxGapChunks).toList();
    }

    private Stream<Range> mergedRanges(int maxGapChunks) {
        return IntStream.iterate(
                        chunks.nextSetBit(0),
                        firstChunk -> firstChunk >= 0,
                        firstChunk -> chunks.nextSetBit(endChunk(firstChunk, maxGapChunks)))
                .mapToObj(firstChunk -> {
                    long from = firstChunk * chunkSize;
                    return new Range(
                            from,
                            Math.min(diskSize, endChunk(firstChunk, maxGapChunks) * chunkSize)
                                    - from);
                });
    }

    private int endChunk(int firstChunk, int maxGapChunks) {
        int end = firstChunk;
        for (int next = firstChunk;
                next >= 0 && next - end <= maxGapChunks;
                next = chunks.nextSetBit(end)) {
            end = chunks.nextClearBit(next);
        }
        return end;
    }

    public static ChunkSet all(long diskSize) {
        var chunks = new BitSet();
        chunks.set(0, (int) Math.ceilDiv(diskSize, DiskChecksums.chunkSize(diskSize)));
        return new ChunkSet(diskSize, chunks);
    }

    /** Returns the chunks that overlap any of the ranges. */
    public static ChunkSet covering(long diskSize, List<DiskRange> ranges) {
        long chunkSize = DiskChecksums.chunkSize(diskSize);
        var chunks = new BitSet();
        for (var range : ranges) {
            long end = Math.min(diskSize, range.end().offset());
            if (range.offset() < end) {
                chunks.set((int) (range.offset() / chunkSize), (int) Math.ceilDiv(end, chunkSize));
            }
        }
        return new ChunkSet(diskSize, chunks);
    }

    public boolean contains(long offset) {
        return chunks.get((int) (offset / chunkSize));
    }

    public ChunkSet union(BitSet otherChunks) {
        var union = toBitSet();
        union.or(otherChunks);
        union.and(all(diskSize).chunks);
        return new ChunkSet(diskSize, union);
    }

    public BitSet toBitSet() {
        return (BitSet) chunks.clone();
    }

    public long diskSize() {
        return diskSize;
    }

    public long bytes() {
        return ranges().mapToLong(Range::length).sum();
    }
}
