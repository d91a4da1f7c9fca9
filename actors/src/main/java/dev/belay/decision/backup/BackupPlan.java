package dev.belay.decision.backup;

import dev.belay.model.WireName;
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
 * @param createdAt when somebody wished so
 * @param lastSuccess the newest backup that is whole
 * @param lastFailure the last try, if it failed
 * @param failures how many tries in a row have failed
 */
public record BackupPlan(
        VmName vm,
        @WireName("daily") DailySchedule schedule,
        @WireName("since") Instant createdAt,
        @WireName("saved") Optional<BackupAttempt> lastSuccess,
        @WireName("failed") Optional<BackupAttempt> lastFailure,
        int failures) {

    /** A backup may wait for others, and take hours itself. After this time it counts as missed. */
    public static final Duration MISSED_AFTER = Duration.ofHours(12);

    /** The wait doubles with each failure, for each try may fill the target to its end. */
    private static final Duration INITIAL_BACKOFF = Duration.ofMinutes(5);

    private static final int MAX_BACKOFF_DOUBLINGS = 8;

    /** What is noted so far ahead was noted by a wrong clock, and must hold no backup up. */
    private static final Duration MAX_CLOCK_SKEW = Duration.ofDays(1);

    /**
     * Where backups go, and when.
     *
     * @param keep how many stay in the folder; 0: all
     * @param zone where it is that time, like Europe/Berlin
     */
    public record DailySchedule(@WireName("folder") String directory, int keep, int hour, int minute, String zone) {
        /** Whether there is such a time in such a place. */
        boolean hasValidTime() {
            try {
                var _ = LocalTime.of(hour, minute);
                var _ = ZoneId.of(zone);
                return true;
            } catch (DateTimeException _) {
                return false;
            }
        }

        /** When it is this time next. */
        private Instant nextRunAfter(Instant time) {
            var zoneId = ZoneId.of(zone);
            var day = time.atZone(zoneId).toLocalDate();
            var sameDayRun = day.atTime(hour, minute).atZone(zoneId).toInstant();
            return sameDayRun.isAfter(time)
                    ? sameDayRun
                    : day.plusDays(1).atTime(hour, minute).atZone(zoneId).toInstant();
        }
    }

    /**
     * What came of one try. Its times are by the clock of the node that made it, which also says
     * when the next is due: by another clock that might be at once, again and again.
     *
     * @param directory has the whole backup; empty: there is none
     * @param detail why there is none; or which server made it, and what it lacks
     */
    public record BackupAttempt(@WireName("began") Instant startedAt, @WireName("ended") Instant endedAt, @WireName("folder") Optional<String> directory, @WireName("remark") String detail) {
        private boolean hasPlausibleTime(Instant now) {
            return endedAt.isBefore(now.plus(MAX_CLOCK_SKEW));
        }
    }

    public static BackupPlan of(VmName vm, DailySchedule schedule, Instant createdAt) {
        return new BackupPlan(vm, schedule, createdAt, Optional.empty(), Optional.empty(), 0);
    }

    BackupPlan withAttempt(BackupAttempt attempt) {
        return attempt.directory().isPresent()
                ? new BackupPlan(vm, schedule, createdAt, Optional.of(attempt), Optional.empty(), 0)
                : new BackupPlan(vm, schedule, createdAt, lastSuccess, Optional.of(attempt), failures + 1);
    }

    /** Whether somebody wished the other plan at the same time, whatever came of it since. */
    public boolean isSameSchedule(BackupPlan other) {
        return vm.equals(other.vm) && createdAt.equals(other.createdAt);
    }

    /** Whether this was the last try. */
    public boolean isLatestAttempt(BackupAttempt attempt) {
        return lastFailure.or(() -> lastSuccess).filter(attempt::equals).isPresent();
    }

    /** From when on the next backup is wanted; that may be long ago. */
    public Instant dueAt(Instant now) {
        return lastSuccess.filter(attempt -> attempt.hasPlausibleTime(now))
                .map(attempt -> schedule.nextRunAfter(attempt.startedAt()))
                .orElse(createdAt.isAfter(now) ? now : createdAt);
    }

    /** When Belay tries next, if the VM runs then. */
    public Instant nextAttemptAt(Instant now) {
        return lastFailure.filter(attempt -> attempt.hasPlausibleTime(now))
                .map(this::retryAt)
                .orElseGet(() -> dueAt(now));
    }

    private Instant retryAt(BackupAttempt attempt) {
        var backoffEnd =
                attempt.endedAt()
                        .plus(
                                INITIAL_BACKOFF.multipliedBy(
                                        1L << Math.min(failures - 1, MAX_BACKOFF_DOUBLINGS)));
        var nextScheduledRun = schedule.nextRunAfter(attempt.endedAt());
        return backoffEnd.isBefore(nextScheduledRun) ? backoffEnd : nextScheduledRun;
    }

    /** Whether the last try failed, or a backup is missed for whatever reason. */
    public boolean needsAttention(Instant now) {
        return lastFailure.isPresent() || now.isAfter(dueAt(now).plus(MISSED_AFTER));
    }
}
