package dev.belay.cluster;

import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.JobGap;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Remembers which VMs each job has backed up, so that none drops out unnoticed. It goes by their
 * IDs, which survive a rename. This class is thread-safe.
 */
final class JobMembers {
    private final BackupOwners owners;
    private final Map<String, Members> byJob = new TreeMap<>();

    private record Members(Set<String> backedUp, Set<String> acknowledged) {
        Members() {
            this(new TreeSet<>(), new TreeSet<>());
        }
    }

    JobMembers(BackupOwners owners) {
        this.owners = owners;
    }

    synchronized void apply(BackupJobs.Event event) {
        switch (event) {
            case BackupJobs.BackupJobAttempted(_, var result)
                    when result.step().kind() == JobResults.Kind.BACKUP
                            && result.attempt().directory().isPresent() -> {
                var ids = owners.idsOf(result.vm());
                var members = byJob.computeIfAbsent(result.job(), _ -> new Members());
                ids.stream().limit(1).forEach(members.backedUp::add);
                ids.forEach(members.acknowledged::remove);
            }
            case BackupJobs.BackupGapsAcknowledged(_, var job, var vms) -> {
                var members = byJob.computeIfAbsent(job, _ -> new Members());
                vms.forEach(vm ->
                        owners.idsOf(vm).stream().limit(1).forEach(members.acknowledged::add));
            }
            default -> {}
        }
    }

    synchronized List<JobGap> gaps(BackupJobs state, Collection<VmState.Present> vms) {
        var jobNames = new TreeSet<>(byJob.keySet());
        state.jobs().forEach(job -> jobNames.add(job.name()));
        var gaps = new ArrayList<JobGap>();
        for (var vm : vms) {
            var ids = owners.idsOf(vm.name());
            for (var name : jobNames) {
                var members = byJob.getOrDefault(name, new Members());
                if (ids.stream().noneMatch(members.acknowledged::contains)) {
                    gap(state, name, vm.spec(), ids.stream().anyMatch(members.backedUp::contains))
                            .ifPresent(gaps::add);
                }
            }
        }
        return gaps;
    }

    /** A removed job leaves no gap if another one has taken over. */
    private static Optional<JobGap> gap(
            BackupJobs state, String name, VmSpec spec, boolean wasBackedUp) {
        var job = state.findJob(name);
        return job.isPresent()
                ? JobGap.of(job.get(), spec, wasBackedUp)
                : Optional.of(
                                new JobGap(
                                        name,
                                        spec.name(),
                                        "The job was removed, and no other job selects the VM."))
                        .filter(_ ->
                                wasBackedUp
                                        && state.jobs().stream()
                                                .noneMatch(other -> other.selects(spec)));
    }

    synchronized List<Object> save() {
        return byJob.entrySet().stream()
                .<Object>map(job ->
                        new SavedModel.SavedJobMembers(
                                job.getKey(),
                                List.copyOf(job.getValue().backedUp),
                                List.copyOf(job.getValue().acknowledged)))
                .toList();
    }

    synchronized void restore(List<Object> records) {
        byJob.clear();
        for (var record : records) {
            if (record
                    instanceof
                    SavedModel.SavedJobMembers(var job, var backedUp, var acknowledged)) {
                byJob.put(job, new Members(new TreeSet<>(backedUp), new TreeSet<>(acknowledged)));
            }
        }
    }
}
