package dev.belay.decision.backup;

import dev.belay.model.VmName;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Optional;

/**
 * The backups that Belay makes of one VM by itself, and how the last ones went. The first is due at
 * once, so that a wrong folder shows while somebody looks. One that could not be made at its time
 * stays due until it is made.
 *
 * @param since when somebody wished so
 * @param saved the newest backup that is whole
 * @param failed the last try, if it failed
 * @param failures how many tries in a row have failed
 */
public record BackupPlan(
        VmName vm,
        Daily daily,
        Instant since,
        Optional<BackupTry> saved,
        Optional<BackupTry> failed,
        int failures) {

    /** A backup may wait for others, and take hours itself. After this time it counts as missed. */
    public static final Duration MISSED_AFTER = Duration.ofHours(12);

    /** The wait doubles with each failure, for each try may fill the target to its end. */
    private static final Duration FIRST_WAIT = Duration.ofMinutes(5);

    private static final int MOST_DOUBLINGS = 8;

    /** What is noted so far ahead was noted by a wrong clock, and must hold no backup up. */
    private static final Duration WRONG_CLOCK = Duration.ofDays(1);

    /**
     * Where backups go, and when.
     *
     * @param keep how many stay in the folder; 0: all
     * @param zone where it is that time, like Europe/Berlin
     */
    public record Daily(String folder, int keep, int hour, int minute, String zone) {
        /** Whether there is such a time in such a place. */
        boolean exists() {
            try {
                var _ = LocalTime.of(hour, minute);
                var _ = ZoneId.of(zone);
                return true;
            } catch (DateTimeException _) {
                return false;
            }
        }

        /** When it is this time next. */
        private Instant after(Instant then) {
            var place = ZoneId.of(zone);
            var day = then.atZone(place).toLocalDate();
            var at = day.atTime(hour, minute).atZone(place).toInstant();
            return at.isAfter(then)
                    ? at
                    : day.plusDays(1).atTime(hour, minute).atZone(place).toInstant();
        }
    }

    /**
     * What came of one try. Its times are by the clock of the node that made it, which also says
     * when the next is due: by another clock that might be at once, again and again.
     *
     * @param folder has the whole backup; empty: there is none
     * @param remark why there is none; or which server made it, and what it lacks
     */
    public record BackupTry(Instant began, Instant ended, Optional<String> folder, String remark) {
        private boolean isBelievable(Instant now) {
            return ended.isBefore(now.plus(WRONG_CLOCK));
        }
    }

    public static BackupPlan of(VmName vm, Daily daily, Instant since) {
        return new BackupPlan(vm, daily, since, Optional.empty(), Optional.empty(), 0);
    }

    BackupPlan after(BackupTry tried) {
        return tried.folder().isPresent()
                ? new BackupPlan(vm, daily, since, Optional.of(tried), Optional.empty(), 0)
                : new BackupPlan(vm, daily, since, saved, Optional.of(tried), failures + 1);
    }

    /** Whether somebody wished the other plan at the same time, whatever came of it since. */
    public boolean isSameWish(BackupPlan other) {
        return vm.equals(other.vm) && since.equals(other.since);
    }

    /** Whether this was the last try. */
    public boolean knows(BackupTry tried) {
        return failed.or(() -> saved).filter(tried::equals).isPresent();
    }

    /** From when on the next backup is wanted; that may be long ago. */
    public Instant due(Instant now) {
        return saved.filter(last -> last.isBelievable(now))
                .map(last -> daily.after(last.began()))
                .orElse(since.isAfter(now) ? now : since);
    }

    /** When Belay tries next, if the VM runs then. */
    public Instant next(Instant now) {
        return failed.filter(last -> last.isBelievable(now))
                .map(this::again)
                .orElseGet(() -> due(now));
    }

    private Instant again(BackupTry last) {
        var soon =
                last.ended()
                        .plus(
                                FIRST_WAIT.multipliedBy(
                                        1L << Math.min(failures - 1, MOST_DOUBLINGS)));
        var usual = daily.after(last.ended());
        return soon.isBefore(usual) ? soon : usual;
    }

    /** Whether the last try failed, or a backup is missed for whatever reason. */
    public boolean needsSomebody(Instant now) {
        return failed.isPresent() || now.isAfter(due(now).plus(MISSED_AFTER));
    }
}
