package dev.belay.qemu.disk;

import dev.belay.qemu.disk.LegSums.Range;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Some chunks of a disk, in at most 32 KiB however scattered they are. */
public final class ChunkSet {
    private final long diskSize;
    private final long chunkSize;
    private final BitSet chunks;

    ChunkSet(long diskSize, BitSet chunks) {
        this.diskSize = diskSize;
        this.chunkSize = LegSums.chunk(diskSize);
        this.chunks = chunks;
    }

    /** Returns the runs of adjacent chunks, in order. */
    public Stream<Range> ranges() {
        return bridging(0);
    }

    /** Covers all chunks with at most so many ranges, by including the shortest gaps. */
    public List<Range> ranges(int most) {
        int gap = 0;
        while (bridging(gap).count() > most) {
            gap = Math.max(1, 2 * gap);
        }
        return bridging(gap).toList();
    }

    private Stream<Range> bridging(int gap) {
        return IntStream.iterate(
                        chunks.nextSetBit(0),
                        first -> first >= 0,
                        first -> chunks.nextSetBit(end(first, gap)))
                .mapToObj(first -> {
                    long from = first * chunkSize;
                    return new Range(from, Math.min(diskSize, end(first, gap) * chunkSize) - from);
                });
    }

    private int end(int first, int gap) {
        int end = first;
        for (int next = first; next >= 0 && next - end <= gap; next = chunks.nextSetBit(end)) {
            end = chunks.nextClearBit(next);
        }
        return end;
    }
}
