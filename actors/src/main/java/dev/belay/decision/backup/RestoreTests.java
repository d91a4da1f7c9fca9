package dev.belay.decision.backup;

import dev.belay.model.RestoreTest;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The latest restore tests of one VM, and what follows from them.
 *
 * @param all in the order of the cluster log
 */
public record RestoreTests(List<RestoreTest> all) {
    public static final RestoreTests NONE = new RestoreTests(List.of());

    private static final int MAX_RECENT = 20;
    private static final int ATTEMPTS_BEFORE_ALERT = 3;
    private static final Duration FIRST_RETRY = Duration.ofMinutes(15);

    /** The retries slow down to about one a day, because each reads the whole backup. */
    private static final int MAX_RETRY_DOUBLINGS = 6;

    private static final Duration RETEST_AFTER_FAILURE = Duration.ofHours(12);
    private static final Duration OVERDUE_AFTER = Duration.ofDays(2);
    private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(5);

    public RestoreTests {
        all = List.copyOf(all);
    }

    /** Drops the oldest results, except those on which the status rests. */
    public RestoreTests with(RestoreTest test) {
        var longer = new RestoreTests(Stream.concat(all.stream(), Stream.of(test)).toList());
        var kept = new HashSet<>(longer.all.reversed().stream().limit(MAX_RECENT).toList());
        longer.bySeries()
                .flatMap(series ->
                        Stream.of(
                                series.failureInSeries(),
                                series.lastPassed(),
                                series.lastVerdictOnNewest()))
                .flatMap(Optional::stream)
                .forEach(kept::add);
        return new RestoreTests(longer.all.stream().filter(kept::contains).toList());
    }

    /** A test says nothing about the backups of other jobs, which may be on other storage. */
    public RestoreTests ofSeries(String series) {
        return new RestoreTests(all.stream().filter(test -> test.series().equals(series)).toList());
    }

    private Stream<RestoreTests> bySeries() {
        return all.reversed().stream().map(RestoreTest::series).distinct().map(this::ofSeries);
    }

    /**
     * Returns a failure after which neither that backup nor the newest of its series has passed.
     */
    public Optional<RestoreTest> failure() {
        return bySeries().flatMap(series -> series.failureInSeries().stream()).findFirst();
    }

    private Optional<RestoreTest> failureInSeries() {
        var passedSince = new HashSet<String>();
        for (var test : all.reversed()) {
            if (test.outcome() == RestoreTest.Outcome.PASSED) {
                if (test.wasNewest()) {
                    break;
                }
                passedSince.add(test.backup());
            } else if (test.outcome() == RestoreTest.Outcome.FAILED
                    && !passedSince.contains(test.backup())) {
                return Optional.of(test);
            }
        }
        return Optional.empty();
    }

    public Optional<RestoreTest> lastPassed() {
        return last(test -> test.outcome() == RestoreTest.Outcome.PASSED);
    }

    /**
     * Returns what to show: an unresolved failure, or else the latest pass unless tests keep not
     * running.
     */
    public Optional<RestoreTest> status() {
        return failure()
                .or(() ->
                        lastPassed()
                                .filter(_ ->
                                        attemptsWithoutVerdict().size() < ATTEMPTS_BEFORE_ALERT))
                .or(() -> last(_ -> true));
    }

    /** Returns whether a job that tests at this interval has to test its newest backup now. */
    public boolean isDue(Duration interval, String newestBackup, Instant now) {
        return !nextAt(interval, newestBackup, now).isAfter(now);
    }

    /** Returns when that job tests next, which is {@code now} at the earliest. */
    public Instant nextAt(Duration interval, String newestBackup, Instant now) {
        var attempts = attemptsWithoutVerdict();
        var retryAt =
                attempts.isEmpty()
                        ? now
                        : after(
                                FIRST_RETRY.multipliedBy(
                                        1L << Math.min(attempts.size() - 1, MAX_RETRY_DOUBLINGS)),
                                attempts.getFirst(),
                                now);
        var dueAt =
                lastVerdictOnNewest()
                        .map(test ->
                                after(
                                        failure().isPresent() && !test.backup().equals(newestBackup)
                                                ? RETEST_AFTER_FAILURE
                                                : interval,
                                        test,
                                        now))
                        .orElse(now);
        return Collections.max(List.of(now, retryAt, dueAt));
    }

    /**
     * Returns why a job's tests have had no result for too long.
     *
     * @param scheduledAt when the job was last changed
     */
    public Optional<String> overdueReason(Duration interval, Instant scheduledAt, Instant now) {
        var attempts = attemptsWithoutVerdict();
        if (attempts.size() >= ATTEMPTS_BEFORE_ALERT) {
            return Optional.of(attempts.getFirst().detail());
        }
        return lastVerdictOnNewest()
                .map(test -> Collections.max(List.of(test.at().plus(interval), scheduledAt)))
                .filter(dueAt -> now.isAfter(dueAt.plus(OVERDUE_AFTER)))
                .map(_ -> "It was due more than %d days ago".formatted(OVERDUE_AFTER.toDays()));
    }

    /** Newest first. */
    private List<RestoreTest> attemptsWithoutVerdict() {
        return all.reversed().stream()
                .filter(RestoreTest::wasNewest)
                .takeWhile(test -> test.outcome() == RestoreTest.Outcome.NOT_TESTED)
                .toList();
    }

    private Optional<RestoreTest> lastVerdictOnNewest() {
        return last(test -> test.wasNewest() && test.outcome() != RestoreTest.Outcome.NOT_TESTED);
    }

    private Optional<RestoreTest> last(Predicate<RestoreTest> condition) {
        return all.reversed().stream().filter(condition).findFirst();
    }

    /** A time in the future comes from a wrong clock, and must not delay the tests. */
    private static Instant after(Duration delay, RestoreTest test, Instant now) {
        return test.at().isAfter(now.plus(MAX_CLOCK_SKEW)) ? now : test.at().plus(delay);
    }
}
