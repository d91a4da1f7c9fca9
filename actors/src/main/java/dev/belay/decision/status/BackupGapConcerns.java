package dev.belay.decision.status;

import dev.belay.decision.backup.JobGap;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Reports VMs whose backups have stopped without a failure. */
public final class BackupGapConcerns {
    private BackupGapConcerns() {}

    public static Concern paused() {
        return Concern.notice(
                BackupJobConcerns.ID_PREFIX + "/paused",
                Concern.Kind.BACKUP,
                "Backups are paused",
                "The cluster was recovered from one server, whose disks may be older than the latest backups. New backups would replace those.",
                "Restore the VMs whose backups are newer than their disks. Then run: belay backup resume");
    }

    /** Returns one concern for each job. */
    public static List<Concern> ofGaps(List<JobGap> gaps) {
        return gaps.stream()
                .collect(Collectors.groupingBy(JobGap::job, TreeMap::new, Collectors.toList()))
                .values()
                .stream()
                .map(BackupGapConcerns::ofJob)
                .toList();
    }

    private static Concern ofJob(List<JobGap> gaps) {
        var first = gaps.getFirst();
        return Concern.notice(
                BackupJobConcerns.ID_PREFIX + first.job() + "/skipped",
                Concern.Kind.BACKUP,
                "The backup job %s does not back up %s"
                        .formatted(
                                first.job(),
                                Phrases.joinNames(gaps.stream().map(JobGap::vm).toList())),
                "%s: %s".formatted(first.vm(), first.reason()),
                "Change the VM or the job. If this is intended: belay backup job acknowledge "
                        + first.job());
    }

    /** Reports a tag that no VM has, which is probably mistyped. */
    public static Optional<Concern> ofUnusedTag(ScheduledJob job, Collection<VmState.Present> vms) {
        var tags = vms.stream().flatMap(vm -> vm.spec().tags().stream()).toList();
        return job.tag()
                .filter(tag -> !tags.contains(tag))
                .map(tag ->
                        Concern.notice(
                                BackupJobConcerns.ID_PREFIX + job.name() + "/empty",
                                Concern.Kind.BACKUP,
                                "The backup job %s selects no VM".formatted(job.name()),
                                "No VM has the tag '%s'.".formatted(tag)
                                        + tags.stream()
                                                .filter(tag::equalsIgnoreCase)
                                                .findFirst()
                                                .map(
                                                        " Tags are case-sensitive, and a VM has '%s'."
                                                                ::formatted)
                                                .orElse(""),
                                "Tag a VM, or change or remove the job: belay backup jobs"));
    }

    /** Reports the VMs of a job whose backups have all been removed by hand. */
    public static Optional<Concern> ofRemovedBackups(String job, List<VmName> vms) {
        return vms.stream()
                .findAny()
                .map(_ ->
                        Concern.notice(
                                BackupJobConcerns.ID_PREFIX + job + "/removed",
                                Concern.Kind.BACKUP,
                                "The backup job %s has no backup left of %s"
                                        .formatted(job, Phrases.joinNames(vms)),
                                "The backups were removed, and the job's next run is not due yet.",
                                "Back up now: belay backup job run " + job));
    }
}
