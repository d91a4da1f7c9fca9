package dev.belay.decision.backup;

import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A VM that a job should back up, and does not.
 *
 * @param reason a sentence
 */
public record JobGap(String job, VmName vm, String reason) {
    /**
     * Returns why the job skips the VM, if that needs the operator's attention.
     *
     * @param wasBackedUp whether the job has ever backed up the VM
     */
    public static Optional<JobGap> of(ScheduledJob job, VmSpec spec, boolean wasBackedUp) {
        return of(job.name(), job.tag(), spec, wasBackedUp);
    }

    public static Optional<JobGap> of(
            String job, Optional<String> tag, VmSpec spec, boolean wasBackedUp) {
        if (!tag.stream().allMatch(spec.tags()::contains)) {
            return Optional.of(
                            new JobGap(
                                    job,
                                    spec.name(),
                                    "It lacks the job's tag '%s'.".formatted(tag.orElseThrow())))
                    .filter(_ -> wasBackedUp);
        }
        boolean hasData =
                spec.disks().stream().anyMatch(disk -> disk.isBackedUp() || disk.writesToPath());
        return BackupParameters.unsupportedReason(spec)
                .or(() -> BackupParameters.reasonToStopFirst(spec))
                .filter(_ -> wasBackedUp || hasData)
                .map(reason -> new JobGap(job, spec.name(), reason));
    }

    /** Returns a warning for each job or schedule that a change of the VM would end. */
    public static List<String> warnings(
            BackupJobs jobs, BackupPlans plans, VmSpec before, VmSpec after) {
        var ofJobs =
                jobs.jobs().stream()
                        .filter(job -> job.selects(before))
                        .flatMap(job -> of(job, after, true).stream())
                        .map(JobGap::warning);
        var ofSchedule =
                BackupParameters.unsupportedReason(after)
                        .or(() -> BackupParameters.reasonToStopFirst(after))
                        .filter(_ ->
                                plans.find(before.name()).isPresent()
                                        && BackupParameters.unsupportedReason(before).isEmpty())
                        .map(reason ->
                                "The daily backups of %s will fail. %s"
                                        .formatted(after.name(), reason));
        return Stream.concat(ofJobs, ofSchedule.stream()).toList();
    }

    public String warning() {
        return "The backup job %s will not back up %s. %s".formatted(job, vm, reason);
    }
}
