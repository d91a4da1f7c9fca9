package dev.belay.decision.backup;

import dev.belay.decision.backup.BackupJobs.JobAttempt;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * The latest results of one backup job, and what it has to do next.
 *
 * @param round counts how often the job was scheduled. A VM without an attempt in this round is
 *     due, whatever the nodes' clocks say.
 * @param steps the results of each VM's backups and off-site copies
 */
public record JobResults(
        ScheduledJob job, int round, Instant scheduledAt, Map<Step, Outcome> steps) {
    public record Step(VmName vm, boolean offsite) {}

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
        var step = new Step(result.vm(), result.offsite());
        return contains(result)
                ? this
                : with(step, new Outcome(result.round(), attempts(step).with(result.attempt())));
    }

    /** Clears the results of a VM that the job selects from now on. */
    public JobResults restartedFor(VmName vm, Instant at) {
        var none = new Outcome(round, Attempts.none(at));
        return with(new Step(vm, false), none).with(new Step(vm, true), none);
    }

    private JobResults with(Step step, Outcome outcome) {
        var changed = new HashMap<>(steps);
        changed.put(step, outcome);
        return new JobResults(job, round, scheduledAt, Collections.unmodifiableMap(changed));
    }

    public boolean contains(JobAttempt result) {
        return attempts(new Step(result.vm(), result.offsite())).isLatest(result.attempt());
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
                attempts(new Step(vm, true))
                        .lastSuccess()
                        .flatMap(BackupPlan.BackupAttempt::directory);
        return attempts(new Step(vm, false))
                .lastSuccess()
                .flatMap(BackupPlan.BackupAttempt::directory)
                .filter(directory -> !copied.equals(Optional.of(directory)));
    }

    /** Returns a time that may be in the past, or empty if there is nothing to copy off site. */
    public Optional<Instant> nextAttemptAt(Step step, Instant now) {
        var attempts = attemptsInRound(step);
        if (!step.offsite()) {
            return Optional.of(attempts.nextAttemptAt(now, job::nextRunAfter));
        }
        // The VM whose last copy is oldest goes first, so that a slow link starves none.
        return uncopiedBackup(step.vm())
                .map(_ ->
                        attempts.retryAt(now, job::nextRunAfter)
                                .orElseGet(() -> attempts.dueAt(now, UnaryOperator.identity())));
    }

    /** Returns why the step needs attention, if it has failed or is overdue. */
    public Optional<String> problem(Step step, Instant now) {
        if (nextAttemptAt(step, now).isEmpty()) {
            return Optional.empty();
        }
        return attempts(step)
                .lastFailure()
                .map(BackupPlan.BackupAttempt::detail)
                .or(() ->
                        Optional.of(
                                        "It was due more than %d hours ago"
                                                .formatted(BackupPlan.OVERDUE_AFTER.toHours()))
                                .filter(_ ->
                                        attemptsInRound(step)
                                                .needsAttention(now, job::nextRunAfter)));
    }
}
