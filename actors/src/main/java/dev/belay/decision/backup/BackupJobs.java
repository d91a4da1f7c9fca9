package dev.belay.decision.backup;

import dev.belay.decision.Decision;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.model.JournalEvent;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The cluster's backup targets and jobs. The jobs' results are in {@link JobResults}, because this
 * state must fit into one message.
 *
 * @param isPaused whether no job or daily schedule may run, because the cluster was recovered
 */
public record BackupJobs(
        List<NamedTarget> targets, List<ScheduledJob> jobs, @Since(5) boolean isPaused) {
    public static final BackupJobs NONE = new BackupJobs(List.of(), List.of());
    public static final int MAX_ENTRIES = 20;

    public BackupJobs {
        targets = List.copyOf(targets);
        jobs = List.copyOf(jobs);
    }

    public BackupJobs(List<NamedTarget> targets, List<ScheduledJob> jobs) {
        this(targets, jobs, false);
    }

    public sealed interface Input {}

    /** Accepts that a job, which may have been removed, does not back up these VMs. */
    public record AcknowledgeGaps(String job, List<VmName> vms) implements Input {}

    public record ResumeBackups() implements Input {}

    public record SetBackupTarget(NamedTarget target) implements Input {}

    public record RemoveBackupTarget(String name) implements Input {}

    public record SetBackupJob(ScheduledJob job) implements Input {}

    /** Sets the job only if it still has the expected settings, or still does not exist. */
    public record ReplaceBackupJob(Optional<ScheduledJob> expected, ScheduledJob job)
            implements Input {}

    /** Sets the target only if it still has the expected settings, or still does not exist. */
    public record ReplaceBackupTarget(Optional<NamedTarget> expected, NamedTarget target)
            implements Input {}

    public record RemoveBackupJob(String name) implements Input {}

    public record RunBackupJob(String name) implements Input {}

    /**
     * The result of backing up one VM, of copying its backup off site, or of verifying its backups.
     *
     * @param round the job's {@link JobResults#round} when the attempt began
     */
    public record JobAttempt(
            String job,
            int round,
            VmName vm,
            boolean offsite,
            BackupAttempt attempt,
            @Since(5) boolean verification)
            implements Input {
        public JobAttempt(String job, int round, JobResults.Step step, BackupAttempt attempt) {
            this(
                    job,
                    round,
                    step.vm(),
                    step.kind() == JobResults.Kind.OFFSITE_COPY,
                    attempt,
                    step.kind() == JobResults.Kind.VERIFICATION);
        }

        public JobResults.Step step() {
            var kind = offsite ? JobResults.Kind.OFFSITE_COPY : JobResults.Kind.BACKUP;
            return new JobResults.Step(vm, verification ? JobResults.Kind.VERIFICATION : kind);
        }
    }

    public sealed interface Event extends JournalEvent {}

    public record BackupTargetSet(Instant at, NamedTarget target) implements Event {}

    public record BackupTargetRemoved(Instant at, String name) implements Event {}

    /** A job was created, changed or started by hand. Each of these makes it due at once. */
    public record BackupJobScheduled(Instant at, ScheduledJob job) implements Event {}

    public record BackupJobRemoved(Instant at, String name) implements Event {}

    public record BackupJobAttempted(Instant at, JobAttempt result) implements Event {}

    public record BackupGapsAcknowledged(Instant at, String job, List<VmName> vms)
            implements Event {}

    public record BackupsPaused(Instant at) implements Event {}

    public record BackupsResumed(Instant at) implements Event {}

    public Optional<NamedTarget> findTarget(String name) {
        return targets.stream().filter(target -> target.name().equals(name)).findFirst();
    }

    public Optional<ScheduledJob> findJob(String name) {
        return jobs.stream().filter(job -> job.name().equals(name)).findFirst();
    }

    public NamedTarget targetOf(ScheduledJob job) {
        return findTarget(job.target()).orElseThrow();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case ReplaceBackupJob(var expected, var job) ->
                    findJob(job.name()).equals(expected)
                            ? decide(at, new SetBackupJob(job))
                            : changedMeanwhile(job.name());
            case ReplaceBackupTarget(var expected, var target) ->
                    findTarget(target.name()).equals(expected)
                            ? decide(at, new SetBackupTarget(target))
                            : changedMeanwhile(target.name());
            case SetBackupTarget(var target) when targets.contains(target) ->
                    new Decision.Ignored<>("no change");
            case SetBackupTarget(var target)
                    when findTarget(target.name()).isEmpty() && targets.size() >= MAX_ENTRIES ->
                    tooMany("targets");
            case SetBackupTarget(var target) -> Decision.accepted(new BackupTargetSet(at, target));
            case RemoveBackupTarget(var name) -> removeTarget(at, name);
            case SetBackupJob(var job) when jobs.contains(job) ->
                    new Decision.Ignored<>("no change");
            case SetBackupJob(var job) when findTarget(job.target()).isEmpty() ->
                    Decision.conflict(unknown("target", job.target()));
            case SetBackupJob(var job)
                    when findJob(job.name()).isEmpty() && jobs.size() >= MAX_ENTRIES ->
                    tooMany("jobs");
            case SetBackupJob(var job) -> Decision.accepted(new BackupJobScheduled(at, job));
            case RunBackupJob(var name) when findJob(name).isEmpty() ->
                    Decision.conflict(unknown("job", name));
            case RunBackupJob _ when isPaused ->
                    Decision.conflict(
                            "Backups are paused since the cluster was recovered. Run: belay backup resume");
            case ResumeBackups _ ->
                    isPaused
                            ? Decision.accepted(new BackupsResumed(at))
                            : new Decision.Ignored<>("not paused");
            case AcknowledgeGaps(var job, var vms) ->
                    Decision.accepted(new BackupGapsAcknowledged(at, job, vms));
            case RunBackupJob(var name) ->
                    Decision.accepted(new BackupJobScheduled(at, findJob(name).orElseThrow()));
            case RemoveBackupJob(var name) when findJob(name).isEmpty() ->
                    Decision.conflict(unknown("job", name));
            case RemoveBackupJob(var name) -> Decision.accepted(new BackupJobRemoved(at, name));
            case JobAttempt result when findJob(result.job()).isEmpty() ->
                    new Decision.Ignored<>("the job was removed");
            case JobAttempt result -> Decision.accepted(new BackupJobAttempted(at, result));
        };
    }

    private Decision<Event, Void> removeTarget(Instant at, String name) {
        var user = jobs.stream().filter(job -> job.target().equals(name)).findFirst();
        if (user.isPresent()) {
            return Decision.conflict(
                    "The job '%s' writes to this target. Remove that job first, or give it another target"
                            .formatted(user.get().name()));
        }
        return findTarget(name).isEmpty()
                ? Decision.conflict(unknown("target", name))
                : Decision.accepted(new BackupTargetRemoved(at, name));
    }

    private static Decision<Event, Void> changedMeanwhile(String name) {
        return Decision.conflict(
                "'%s' was just changed by someone else. Review it and try again".formatted(name));
    }

    private static String unknown(String kind, String name) {
        return "There is no backup %1$s '%2$s'. List them with 'belay backup %1$ss'"
                .formatted(kind, name);
    }

    private static Decision<Event, Void> tooMany(String kind) {
        return Decision.conflict(
                "A cluster can have at most %d backup %s. Remove one first"
                        .formatted(MAX_ENTRIES, kind));
    }

    public BackupJobs apply(Event event) {
        var changed = applyToLists(event);
        return new BackupJobs(
                changed.targets,
                changed.jobs,
                event instanceof BackupsPaused || (isPaused && !(event instanceof BackupsResumed)));
    }

    private BackupJobs applyToLists(Event event) {
        return switch (event) {
            case BackupTargetSet(_, var target) ->
                    new BackupJobs(
                            replace(targets, NamedTarget::name, target.name(), Stream.of(target)),
                            jobs);
            case BackupTargetRemoved(_, var name) ->
                    new BackupJobs(replace(targets, NamedTarget::name, name, Stream.empty()), jobs);
            case BackupJobScheduled(_, var job) ->
                    new BackupJobs(
                            targets, replace(jobs, ScheduledJob::name, job.name(), Stream.of(job)));
            case BackupJobRemoved(_, var name) ->
                    new BackupJobs(
                            targets, replace(jobs, ScheduledJob::name, name, Stream.empty()));
            case BackupJobAttempted _,
                    BackupGapsAcknowledged _,
                    BackupsPaused _,
                    BackupsResumed _ ->
                    this;
        };
    }

    private static <T> List<T> replace(
            List<T> entries, Function<T, String> nameOf, String name, Stream<T> replacement) {
        return Stream.concat(
                        entries.stream().filter(entry -> !nameOf.apply(entry).equals(name)),
                        replacement)
                .sorted(Comparator.comparing(nameOf))
                .toList();
    }
}
