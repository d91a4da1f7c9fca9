package dev.belay.decision.status;

import dev.belay.decision.backup.BackupJobs;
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
 * Reports failed or overdue backups and off-site copies. A job has one concern for each of the two,
 * because its VMs mostly fail for the same reason.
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
            concern(results, false, vms, now).ifPresent(concerns::add);
            if (jobs.findTarget(results.job().target()).flatMap(NamedTarget::offsite).isPresent()) {
                concern(results, true, vms, now).ifPresent(concerns::add);
            }
        }
        return concerns;
    }

    private static Optional<Concern> concern(
            JobResults results, boolean offsite, Collection<VmState.Present> vms, Instant now) {
        var problems = new TreeMap<VmName, String>(Comparator.comparing(VmName::value));
        vms.stream()
                .filter(results.job()::covers)
                .forEach(vm ->
                        results.problem(new JobResults.Step(vm.name(), offsite), now)
                                .ifPresent(problem -> problems.put(vm.name(), problem)));
        var job = results.job().name();
        return Optional.ofNullable(problems.firstEntry())
                .map(first ->
                        Concern.notice(
                                ID_PREFIX + job + (offsite ? "/offsite" : ""),
                                Concern.Kind.BACKUP,
                                (offsite
                                                ? "The backup job %s has not copied %s off site"
                                                : "The backup job %s has not backed up %s")
                                        .formatted(
                                                job,
                                                Phrases.joinNames(List.copyOf(problems.keySet()))),
                                "%s: %s."
                                        .formatted(
                                                first.getKey(),
                                                first.getValue().replaceFirst("\\.$", "")),
                                "Fix the cause. Belay retries automatically. To retry now: belay backup job run "
                                        + job));
    }
}
