package dev.belay.decision.status;

import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.backup.NamedTarget;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Reports failed or overdue backups, off-site copies and verifications. A job has one concern for
 * each kind, because its VMs mostly fail for the same reason.
 */
public final class BackupJobConcerns {
    public static final String ID_PREFIX = "backup-job/";

    private BackupJobConcerns() {}

    public static List<Concern> of(
            BackupJobs jobs,
            List<JobResults> allResults,
            Collection<VmState.Present> vms,
            Instant now) {
        var concerns = new ArrayList<Concern>();
        for (var results : allResults) {
            concern(results, JobResults.Kind.BACKUP, vms, now).ifPresent(concerns::add);
            concern(results, JobResults.Kind.VERIFICATION, vms, now).ifPresent(concerns::add);
            if (jobs.findTarget(results.job().target()).flatMap(NamedTarget::offsite).isPresent()) {
                concern(results, JobResults.Kind.OFFSITE_COPY, vms, now).ifPresent(concerns::add);
                failedPruning(results, vms).ifPresent(concerns::add);
            }
        }
        jobs.targets().forEach(target -> unprotected(target, allResults).ifPresent(concerns::add));
        return concerns;
    }

    private static Optional<Concern> unprotected(NamedTarget target, List<JobResults> allResults) {
        return JobResults.latestDeletionCheck(allResults, target)
                .filter(attempt -> attempt.deletionRefused().equals(Optional.of(false)))
                .map(attempt ->
                        Concern.notice(
                                "backup-target/" + target.name() + "/protection",
                                Concern.Kind.BACKUP,
                                "The off-site copies of the target %s are not protected from deletion"
                                        .formatted(target.name()),
                                attempt.detail().replaceFirst("\\.?$", ".")
                                        + " Whoever takes over a server may be able to delete them all.",
                                "Make the repository append-only. Belay checks again with the next copy."));
    }

    private static Optional<Concern> failedPruning(
            JobResults results, Collection<VmState.Present> vms) {
        var job = results.job().name();
        return vms.stream()
                .filter(results.job()::covers)
                .flatMap(vm ->
                        results
                                .attempts(
                                        new JobResults.Step(
                                                vm.name(), JobResults.Kind.OFFSITE_COPY))
                                .lastSuccess()
                                .stream())
                .filter(BackupPlan.BackupAttempt::pruningFailed)
                .findFirst()
                .map(attempt ->
                        Concern.notice(
                                ID_PREFIX + job + "/pruning",
                                Concern.Kind.BACKUP,
                                "The backup job %s cannot remove old off-site copies"
                                        .formatted(job),
                                attempt.detail().replaceFirst("\\.?$", ".")
                                        + " The repository keeps growing.",
                                "Fix the cause. To retry now: belay backup job run " + job));
    }

    private static Optional<Concern> concern(
            JobResults results,
            JobResults.Kind kind,
            Collection<VmState.Present> vms,
            Instant now) {
        var problems = new TreeMap<VmName, String>(Comparator.comparing(VmName::value));
        vms.stream()
                .filter(results.job()::covers)
                .forEach(vm ->
                        results.problem(new JobResults.Step(vm.name(), kind), now)
                                .ifPresent(problem -> problems.put(vm.name(), problem)));
        var job = results.job().name();
        var idSuffix =
                switch (kind) {
                    case BACKUP -> "";
                    case OFFSITE_COPY -> "/offsite";
                    case VERIFICATION -> "/verification";
                };
        var title =
                switch (kind) {
                    case BACKUP -> "The backup job %s has not backed up %s";
                    case OFFSITE_COPY -> "The backup job %s has not copied %s off site";
                    case VERIFICATION -> "The backup job %s has not verified the backups of %s";
                };
        return Optional.ofNullable(problems.firstEntry())
                .map(first ->
                        Concern.notice(
                                ID_PREFIX + job + idSuffix,
                                Concern.Kind.BACKUP,
                                title.formatted(
                                        job, Phrases.joinNames(List.copyOf(problems.keySet()))),
                                "%s: %s."
                                        .formatted(
                                                first.getKey(),
                                                first.getValue().replaceFirst("\\.$", "")),
                                "Fix the cause. Belay retries automatically. To retry now: belay backup job run "
                                        + job));
    }
}
