package dev.belay.decision;

import java.util.Comparator;

/** A byte of one of a VM's disks. The disks are ordered by name. */
public record DiskPosition(String disk, long offset) implements Comparable<DiskPosition> {
    public static final DiskPosition START = new DiskPosition("", 0);

    private static final Comparator<DiskPosition> ORDER =
            Comparator.comparing(DiskPosition::disk).thenComparingLong(DiskPosition::offset);

    @Override
    public int compareTo(DiskPosition other) {
        return ORDER.compare(this, other);
    }
}
