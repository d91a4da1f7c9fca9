package dev.belay.decision.backup;

import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.Optional;

/**
 * A VM's backup schedule and its latest results. The first backup is due immediately, so that a
 * wrong directory is noticed while the operator is still watching. A backup that cannot run on time
 * stays due until it succeeds.
 *
 * @param lastFailure the latest attempt, if it failed
 * @param failures the number of consecutive failed attempts
 */
public record BackupPlan(
        VmName vm,
        @WireName("daily") DailySchedule schedule,
        @WireName("since") Instant createdAt,
        @WireName("saved") Optional<BackupAttempt> lastSuccess,
        @WireName("failed") Optional<BackupAttempt> lastFailure,
        int failures) {

    /**
     * How long a backup may stay due before it needs attention. The time is long because a backup
     * may queue behind other backups and take hours.
     */
    public static final Duration OVERDUE_AFTER = Duration.ofHours(12);

    /**
     * The target directory and time of day of a daily backup.
     *
     * @param keep how many backups to retain, or 0 to retain all
     * @param zone a time zone ID such as Europe/Berlin
     */
    public record DailySchedule(
            @WireName("folder") String directory, int keep, int hour, int minute, String zone) {
        boolean hasValidTime() {
            try {
                var _ = LocalTime.of(hour, minute);
                var _ = ZoneId.of(zone);
                return true;
            } catch (DateTimeException _) {
                return false;
            }
        }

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
     * The result of one backup attempt. The times come from the scheduling node's clock. If they
     * came from another node whose clock is behind, the backup could appear to predate its
     * scheduled time and would be due again at once.
     *
     * @param directory the location of the complete backup, or empty if the attempt failed
     * @param detail after a failure, the reason; after a success, the server's name and any
     *     limitations of the backup
     * @param pruningFailed whether older off-site copies remained after a successful copy
     * @param deletionRefused after a copy to an append-only repository, whether that was seen to
     *     refuse a deletion
     */
    public record BackupAttempt(
            @WireName("began") Instant startedAt,
            @WireName("ended") Instant endedAt,
            @WireName("folder") Optional<String> directory,
            @WireName("remark") String detail,
            @Since(5) boolean pruningFailed,
            @Since(5) Optional<Boolean> deletionRefused) {
        public BackupAttempt(
                Instant startedAt, Instant endedAt, Optional<String> directory, String detail) {
            this(startedAt, endedAt, directory, detail, false, Optional.empty());
        }

        BackupAttempt withoutDeletionCheck() {
            return new BackupAttempt(
                    startedAt, endedAt, directory, detail, pruningFailed, Optional.empty());
        }
    }

    public static BackupPlan of(VmName vm, DailySchedule schedule, Instant createdAt) {
        return new BackupPlan(vm, schedule, createdAt, Optional.empty(), Optional.empty(), 0);
    }

    BackupPlan withAttempt(BackupAttempt attempt) {
        var attempts = attempts().with(attempt);
        return new BackupPlan(
                vm,
                schedule,
                createdAt,
                attempts.lastSuccess(),
                attempts.lastFailure(),
                attempts.failures());
    }

    private Attempts attempts() {
        return new Attempts(createdAt, lastSuccess, lastFailure, failures);
    }

    /** Returns whether both plans stem from the same scheduling request, ignoring their results. */
    public boolean isSamePlanAs(BackupPlan other) {
        return vm.equals(other.vm) && createdAt.equals(other.createdAt);
    }

    public boolean isLatestAttempt(BackupAttempt attempt) {
        return attempts().isLatest(attempt);
    }

    /** Returns when the next backup is due, which may be far in the past. */
    public Instant dueAt(Instant now) {
        return attempts().dueAt(now, schedule::nextRunAfter);
    }

    /** Returns the earliest time of the next attempt, including any backoff after a failure. */
    public Instant nextAttemptAt(Instant now) {
        return attempts().nextAttemptAt(now, schedule::nextRunAfter);
    }

    public boolean needsAttention(Instant now) {
        return attempts().needsAttention(now, schedule::nextRunAfter);
    }
}
