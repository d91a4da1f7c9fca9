package dev.belay.decision;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;

/** Adjacent bytes of one of a VM's disks. */
public record DiskRange(String disk, long offset, long length) {
    /** Keeps events and commands small, however scattered the ranges are. */
    public static final int MAX_STORED = 128;

    public DiskPosition start() {
        return new DiskPosition(disk, offset);
    }

    public DiskPosition end() {
        return new DiskPosition(disk, offset + length);
    }

    /**
     * Returns sorted ranges that cover the given ones. The nearest ranges of a disk are joined,
     * with the gaps between them, until at most {@link #MAX_STORED} remain.
     */
    public static List<DiskRange> cover(Collection<DiskRange> ranges) {
        var sorted = ranges.stream().sorted(Comparator.comparing(DiskRange::start)).toList();
        var joined = join(sorted, 0);
        for (long gap = 1; joined.size() > MAX_STORED && gap > 0; gap *= 2) {
            joined = join(joined, gap);
        }
        return joined;
    }

    private static List<DiskRange> join(List<DiskRange> sorted, long maxGap) {
        var joined = new ArrayList<DiskRange>();
        for (var range : sorted) {
            if (!joined.isEmpty()
                    && joined.getLast().disk.equals(range.disk)
                    && range.offset - joined.getLast().end().offset() <= maxGap) {
                var last = joined.removeLast();
                long end = Math.max(last.end().offset(), range.end().offset());
                joined.add(new DiskRange(last.disk, last.offset, end - last.offset));
            } else {
                joined.add(range);
            }
        }
        return List.copyOf(joined);
    }
}
