package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupJobs.JobAttempt;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The latest results of one backup job, and what it has to do next.
 *
 * @param round counts how often the job was scheduled. A VM without an attempt in this round is
 *     due, whatever the nodes' clocks say.
 * @param steps the results of each VM's backups, off-site copies and verifications
 */
public record JobResults(
        ScheduledJob job, int round, Instant scheduledAt, Map<Step, Outcome> steps) {
    /** How often a job looks for backups whose verification is due. */
    private static final Duration VERIFICATION_CHECK_INTERVAL = Duration.ofDays(1);

    /** Longer than any job's interval. */
    public static final Duration DELETION_CHECK_LIFETIME = Duration.ofDays(2);

    public enum Kind {
        BACKUP,
        OFFSITE_COPY,
        VERIFICATION
    }

    public record Step(VmName vm, Kind kind) {}

    public record Outcome(int round, Attempts attempts) {}

    public static JobResults of(ScheduledJob job, Instant at) {
        return new JobResults(job, 1, at, Map.of());
    }

    public JobResults rescheduled(ScheduledJob changedJob, Instant at) {
        return new JobResults(
                changedJob,
                round + 1,
                at,
                changedJob.target().equals(job.target()) ? steps : Map.of());
    }

    public JobResults with(JobAttempt result) {
        var step = result.step();
        return contains(result)
                ? this
                : with(step, new Outcome(result.round(), attempts(step).with(result.attempt())));
    }

    /**
     * For a VM that the job covers from now on, which has missed no run. Its results stay visible.
     */
    public JobResults dueFrom(VmName vm, Instant at) {
        var results = this;
        for (var kind : Kind.values()) {
            var step = new Step(vm, kind);
            var saved = attempts(step).lastSuccess();
            // A run that was requested meanwhile stays due.
            if (saved.isEmpty() || attemptsInRound(step).lastSuccess().isPresent()) {
                results =
                        results.with(
                                step,
                                new Outcome(round, new Attempts(at, saved, Optional.empty(), 0)));
            }
        }
        return results;
    }

    /** For a target that was changed, and may now be another repository. */
    public JobResults withoutDeletionChecks() {
        var changed = new HashMap<>(steps);
        changed.replaceAll((_, outcome) ->
                new Outcome(outcome.round(), outcome.attempts().withoutDeletionCheck()));
        return new JobResults(job, round, scheduledAt, Collections.unmodifiableMap(changed));
    }

    /**
     * Returns the off-site copy whose attempt to delete decides the target's protection. Servers
     * may have different credentials, so one that was not refused counts until its VM is copied
     * again.
     */
    public static Optional<BackupPlan.BackupAttempt> latestDeletionCheck(
            List<JobResults> allResults, NamedTarget target) {
        var checks =
                allResults.stream()
                        .filter(results -> results.job().target().equals(target.name()))
                        .flatMap(results -> results.steps().values().stream())
                        .flatMap(outcome -> outcome.attempts().lastSuccess().stream())
                        .filter(attempt -> attempt.deletionRefused().isPresent())
                        .sorted(Comparator.comparing(BackupPlan.BackupAttempt::endedAt).reversed())
                        .toList();
        return checks.stream()
                .filter(check ->
                        !check.deletionRefused().orElseThrow()
                                && check.endedAt()
                                        .plus(DELETION_CHECK_LIFETIME)
                                        .isAfter(checks.getFirst().endedAt()))
                .findFirst()
                .or(() -> checks.stream().findFirst());
    }

    public JobResults without(VmName vm) {
        var changed = new HashMap<>(steps);
        changed.keySet().removeIf(step -> step.vm().equals(vm));
        return new JobResults(job, round, scheduledAt, Collections.unmodifiableMap(changed));
    }

    public JobResults renamed(VmName from, VmName to) {
        var results = without(from);
        for (var kind : Kind.values()) {
            var outcome = steps.get(new Step(from, kind));
            results = outcome == null ? results : results.with(new Step(to, kind), outcome);
        }
        return results;
    }

    private JobResults with(Step step, Outcome outcome) {
        var changed = new HashMap<>(steps);
        changed.put(step, outcome);
        return new JobResults(job, round, scheduledAt, Collections.unmodifiableMap(changed));
    }

    public boolean contains(JobAttempt result) {
        return attempts(result.step()).isLatest(result.attempt());
    }

    public Attempts attempts(Step step) {
        return Optional.ofNullable(steps.get(step))
                .map(Outcome::attempts)
                .orElse(Attempts.none(scheduledAt));
    }

    private Attempts attemptsInRound(Step step) {
        return Optional.ofNullable(steps.get(step))
                .filter(outcome -> outcome.round() == round)
                .map(Outcome::attempts)
                .orElse(Attempts.none(scheduledAt));
    }

    /** Returns the directory of the VM's latest backup, unless that is already off site. */
    public Optional<String> uncopiedBackup(VmName vm) {
        var copied =
                attempts(new Step(vm, Kind.OFFSITE_COPY))
                        .lastSuccess()
                        .flatMap(BackupPlan.BackupAttempt::directory);
        return attempts(new Step(vm, Kind.BACKUP))
                .lastSuccess()
                .flatMap(BackupPlan.BackupAttempt::directory)
                .filter(directory -> !copied.equals(Optional.of(directory)));
    }

    /** Returns a time that may be in the past, or empty if there is nothing to copy or verify. */
    public Optional<Instant> nextAttemptAt(Step step, Instant now) {
        var attempts = attemptsInRound(step);
        return switch (step.kind()) {
            case BACKUP -> Optional.of(attempts.nextAttemptAt(now, job::nextRunAfter));
            // The VM whose last copy is oldest goes first, so that a slow link starves none.
            case OFFSITE_COPY ->
                    uncopiedBackup(step.vm())
                            .map(_ ->
                                    attempts.retryAt(now, job::nextRunAfter)
                                            .orElseGet(() ->
                                                    attempts.dueAt(now, UnaryOperator.identity())));
            case VERIFICATION ->
                    attempts(new Step(step.vm(), Kind.BACKUP))
                            .lastSuccess()
                            .filter(_ -> job.verifyEveryDays() > 0)
                            .map(_ ->
                                    attempts.nextAttemptAt(
                                            now, time -> time.plus(VERIFICATION_CHECK_INTERVAL)));
        };
    }

    /**
     * Returns why the step needs attention, if it has failed or is overdue. A verification is never
     * overdue, because it may wait for days behind that of a large VM.
     */
    public Optional<String> problem(Step step, Instant now) {
        if (nextAttemptAt(step, now).isEmpty()) {
            return Optional.empty();
        }
        return attempts(step)
                .lastFailure()
                .map(BackupPlan.BackupAttempt::detail)
                .or(() ->
                        Optional.of(
                                        "It has missed two runs. The job's backups may take longer than its interval, or the VM was busy or unavailable")
                                .filter(_ ->
                                        step.kind() == Kind.BACKUP
                                                && attemptsInRound(step)
                                                        .hasMissedTwoRuns(now, job::nextRunAfter)))
                .or(() ->
                        Optional.of(
                                        "It was due more than %d hours ago"
                                                .formatted(BackupPlan.OVERDUE_AFTER.toHours()))
                                .filter(_ ->
                                        step.kind() != Kind.VERIFICATION
                                                && attemptsInRound(step)
                                                        .needsAttention(now, job::nextRunAfter)));
    }
}
