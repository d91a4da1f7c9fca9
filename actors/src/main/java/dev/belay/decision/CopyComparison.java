package dev.belay.decision;

import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;

/**
 * The outcome of comparing both copies of a running VM's disks, or a part of them.
 *
 * @param resumeAt the first byte that was not compared; empty if the last disk's end was reached
 * @param differences covers every difference that remains in the compared part
 * @param differingBytes a lower bound for their size
 * @param loser the server whose copy has to be resynced from the other one
 * @param isAllClear whether an operator asked for the comparison, and it found nothing at all
 */
public record CopyComparison(
        DiskPosition from,
        Optional<DiskPosition> resumeAt,
        List<DiskRange> differences,
        long differingBytes,
        Optional<ServerName> loser,
        boolean isAllClear) {
    public CopyComparison {
        differences = List.copyOf(differences);
    }

    public boolean covers(DiskRange range) {
        return range.start().compareTo(from) >= 0
                && resumeAt.map(end -> range.end().compareTo(end) <= 0).orElse(true);
    }
}
