package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The latest results of a recurring backup or off-site copy, and when the next attempt is due. Each
 * {@code schedule} argument returns the first planned run after a given time.
 *
 * @param since when the first attempt is due
 * @param lastFailure the latest attempt, if it failed
 * @param failures the number of consecutive failed attempts
 */
public record Attempts(
        Instant since,
        Optional<BackupAttempt> lastSuccess,
        Optional<BackupAttempt> lastFailure,
        int failures) {
    /**
     * The delay before the first retry. It doubles with each failure, because every attempt may
     * fill up the target storage.
     */
    private static final Duration INITIAL_BACKOFF = Duration.ofMinutes(5);

    private static final int MAX_BACKOFF_DOUBLINGS = 8;

    /**
     * A timestamp that lies more than this far in the future comes from a wrong clock, and must not
     * delay backups.
     */
    private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(5);

    static Attempts none(Instant since) {
        return new Attempts(since, Optional.empty(), Optional.empty(), 0);
    }

    Attempts with(BackupAttempt attempt) {
        return attempt.directory().isPresent()
                ? new Attempts(since, Optional.of(attempt), Optional.empty(), 0)
                : new Attempts(since, lastSuccess, Optional.of(attempt), failures + 1);
    }

    Attempts withoutDeletionCheck() {
        return new Attempts(
                since, lastSuccess.map(BackupAttempt::withoutDeletionCheck), lastFailure, failures);
    }

    boolean isLatest(BackupAttempt attempt) {
        return lastFailure.or(() -> lastSuccess).filter(attempt::equals).isPresent();
    }

    Instant dueAt(Instant now, UnaryOperator<Instant> schedule) {
        return lastSuccess
                .filter(attempt -> hasPlausibleTime(attempt, now))
                .map(attempt ->
                        Collections.max(
                                List.of(
                                        schedule.apply(attempt.startedAt()),
                                        since.isAfter(now) ? now : since)))
                .orElse(since.isAfter(now) ? now : since);
    }

    Instant nextAttemptAt(Instant now, UnaryOperator<Instant> schedule) {
        return retryAt(now, schedule).orElseGet(() -> dueAt(now, schedule));
    }

    /** Returns empty unless the latest attempt failed. */
    Optional<Instant> retryAt(Instant now, UnaryOperator<Instant> schedule) {
        var backoff =
                INITIAL_BACKOFF.multipliedBy(
                        1L << Math.clamp(failures - 1L, 0, MAX_BACKOFF_DOUBLINGS));
        return lastFailure
                .filter(attempt -> hasPlausibleTime(attempt, now))
                .map(attempt ->
                        Collections.min(
                                List.of(
                                        attempt.endedAt().plus(backoff),
                                        schedule.apply(attempt.endedAt()))));
    }

    /** Returns whether the run that is due and the one after it have both had their time. */
    boolean hasMissedTwoRuns(Instant now, UnaryOperator<Instant> schedule) {
        return now.isAfter(schedule.apply(schedule.apply(dueAt(now, schedule))));
    }

    boolean needsAttention(Instant now, UnaryOperator<Instant> schedule) {
        return lastFailure.isPresent()
                || now.isAfter(dueAt(now, schedule).plus(BackupPlan.OVERDUE_AFTER));
    }

    private static boolean hasPlausibleTime(BackupAttempt attempt, Instant now) {
        return attempt.endedAt().isBefore(now.plus(MAX_CLOCK_SKEW));
    }
}
