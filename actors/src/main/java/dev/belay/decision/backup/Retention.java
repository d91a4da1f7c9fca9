package dev.belay.decision.backup;

import dev.belay.model.CalendarRetention;
import java.time.DayOfWeek;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * Decides which old backups to remove after a new backup completes. Each series (such as daily or
 * manual) is handled separately.
 */
public final class Retention {
    /**
     * Limits the removals so that the list of removed names fits into one message between nodes.
     */
    private static final int MAX_REMOVED = 500;

    private static final int DAY = 0;
    private static final int WEEK = 1;
    private static final int MONTH = 2;

    private Retention() {}

    /**
     * Returns the backups to remove so that {@code keepCount} are left, including the new backup.
     *
     * <p>Duplicates are removed first. All scheduled backups of a stopped VM are identical, and
     * they must not displace the VM's earlier backups.
     *
     * @param olderBackups the complete backups that precede the new backup
     * @param isDuplicate whether a backup has the same content as the new backup
     */
    public static <B> List<B> selectForRemoval(
            List<B> olderBackups,
            int keepCount,
            Predicate<B> isDuplicate,
            ToLongFunction<B> sequenceNumber) {
        return olderBackups.stream()
                .sorted(
                        Comparator.comparing((B backup) -> !isDuplicate.test(backup))
                                .thenComparingLong(sequenceNumber))
                .limit(Math.clamp(olderBackups.size() + 1L - keepCount, 0, MAX_REMOVED))
                .toList();
    }

    /**
     * Chooses the backup that must be found intact before an expired one is removed (safety rule
     * 49). A doubtful backup replaces only another doubtful one.
     *
     * @param newerBackups the newer backups that stay
     * @param bytesToRead what the verification of a backup would cost
     */
    public static <B> Optional<B> selectReplacement(
            B expired,
            List<B> newerBackups,
            Predicate<B> isDoubtful,
            ToLongFunction<B> bytesToRead) {
        return newerBackups.stream()
                .filter(backup -> isDoubtful.test(expired) || !isDoubtful.test(backup))
                .map(backup -> Map.entry(backup, bytesToRead.applyAsLong(backup)))
                .min(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey);
    }

    /**
     * Returns the backups that the calendar keeps.
     *
     * @param backups oldest first
     */
    public static <B> Set<B> selectByCalendar(
            List<B> backups, CalendarRetention retention, Function<B, Instant> createdAt) {
        return selectByCalendar(backups, retention, createdAt, (earlier, _) -> earlier);
    }

    /** Like {@link #selectByCalendar}, but keeps the last backup of each period. */
    public static <B> Set<B> selectLastByCalendar(
            List<B> backups, CalendarRetention retention, Function<B, Instant> createdAt) {
        return selectByCalendar(backups, retention, createdAt, (_, later) -> later);
    }

    private static <B> Set<B> selectByCalendar(
            List<B> backups,
            CalendarRetention retention,
            Function<B, Instant> createdAt,
            BinaryOperator<B> choice) {
        var counts = List.of(retention.days(), retention.weeks(), retention.months());
        var kept = new HashSet<B>();
        for (int level = 0; level < counts.size(); level++) {
            var keptByPeriod = new LinkedHashMap<LocalDate, B>();
            for (var backup : backups) {
                keptByPeriod.merge(
                        periodsOf(createdAt.apply(backup), retention).get(level), backup, choice);
            }
            keptByPeriod.sequencedValues().reversed().stream()
                    .limit(counts.get(level))
                    .forEach(kept::add);
        }
        return kept;
    }

    /**
     * Chooses a parent so that a long-lived backup never depends on a short-lived one. A day's
     * first backup builds on the previous day's first, a week's first on the previous week's first,
     * and a month's first is a full backup.
     *
     * @param chain the newest backup and those that it depends on, oldest first
     */
    public static <B> Optional<B> selectParent(
            List<B> chain,
            CalendarRetention retention,
            Function<B, Instant> createdAt,
            Instant now) {
        var current = periodsOf(now, retention);
        var previous = periodsOf(createdAt.apply(chain.getLast()), retention);
        if (!current.get(MONTH).equals(previous.get(MONTH))) {
            return Optional.empty();
        }
        if (current.equals(previous)) {
            return Optional.of(chain.getLast());
        }
        int level = current.get(WEEK).equals(previous.get(WEEK)) ? DAY : WEEK;
        return chain.stream()
                .filter(backup ->
                        periodsOf(createdAt.apply(backup), retention)
                                .get(level)
                                .equals(previous.get(level)))
                .findFirst();
    }

    /** Returns the dates on which the day, the week and the month begin. */
    private static List<LocalDate> periodsOf(Instant time, CalendarRetention retention) {
        var day = LocalDate.ofInstant(time, ZoneId.of(retention.zone()));
        return List.of(day, day.with(DayOfWeek.MONDAY), day.withDayOfMonth(1));
    }
}
