package dev.belay.backup;

import dev.belay.decision.backup.Retention;
import dev.belay.model.CalendarRetention;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Decides which copies a vault removes. A taken-over cluster can write anything into a snapshot,
 * except for the time at which it arrived. So only that time orders the copies, and a copy is never
 * grouped by what another one says (safety rule 55).
 *
 * @param protection how long every copy stays after its arrival
 */
public record VaultRetention(Duration protection, CalendarRetention calendar) {
    public record Copy(Restic.Snapshot snapshot, Instant arrivedAt) {}

    private record Series(String vm, String job, boolean isDoubtful) {
        static Series of(Copy copy) {
            var snapshot = copy.snapshot();
            return new Series(
                    snapshot.lineage().orElse(snapshot.vmId()),
                    snapshot.host().replaceFirst("^[^/]*", ""),
                    snapshot.isDoubtful());
        }
    }

    /**
     * Returns the first copy of each period and the last of each series. These must be complete.
     */
    Set<Copy> selectLongLived(Collection<Copy> copies) {
        var kept = new HashSet<Copy>();
        for (var series :
                copies.stream()
                        .sorted(Comparator.comparing(Copy::arrivedAt))
                        .collect(Collectors.groupingBy(Series::of))
                        .values()) {
            kept.addAll(Retention.selectByCalendar(series, calendar, Copy::arrivedAt));
            kept.add(series.getLast());
        }
        return kept;
    }

    /** Returns the copies to remove, oldest first. */
    List<Copy> selectExpired(Collection<Copy> copies, Set<Copy> longLived, Instant now) {
        return copies.stream()
                .filter(copy ->
                        !longLived.contains(copy)
                                && copy.arrivedAt().isBefore(now.minus(protection)))
                .sorted(Comparator.comparing(Copy::arrivedAt))
                .toList();
    }
}
