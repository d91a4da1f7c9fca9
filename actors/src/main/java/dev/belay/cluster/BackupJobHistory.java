package dev.belay.cluster;

import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Derives the results of all backup jobs from the journal. This class is thread-safe. */
public final class BackupJobHistory {
    private final Map<String, JobResults> resultsByJob = new TreeMap<>();

    synchronized void apply(BackupJobs.Event event) {
        switch (event) {
            case BackupJobs.BackupJobScheduled(var at, var job) ->
                    resultsByJob.merge(
                            job.name(),
                            JobResults.of(job, at),
                            (results, _) -> results.rescheduled(job, at));
            case BackupJobs.BackupJobRemoved(_, var name) -> resultsByJob.remove(name);
            case BackupJobs.BackupJobAttempted(_, var result) ->
                    resultsByJob.computeIfPresent(
                            result.job(), (_, results) -> results.with(result));
            case BackupJobs.BackupTargetSet(var at, var target) ->
                    resultsByJob.replaceAll((_, results) ->
                            results.job().target().equals(target.name())
                                    ? results.rescheduled(results.job(), at).withoutDeletionChecks()
                                    : results);
            case BackupJobs.BackupTargetRemoved _,
                    BackupJobs.BackupGapsAcknowledged _,
                    BackupJobs.BackupsPaused _ -> {}
            case BackupJobs.BackupsResumed(var at) ->
                    resultsByJob.replaceAll((_, results) -> results.rescheduled(results.job(), at));
        }
    }

    /**
     * A VM that is new, has got a job's tag or runs for the first time is due from now on, not
     * since the job was created. A rename and a revert keep the results.
     */
    synchronized void applyVmTransition(VmState before, VmEvent event, VmState after) {
        if (after instanceof VmState.Present vm) {
            resultsByJob.replaceAll((_, results) ->
                    switch (event) {
                        case VmEvent.VmCreated _ -> results.without(vm.name());
                        case VmEvent.RenameCompleted completed ->
                                results.renamed(completed.from(), vm.name());
                        default ->
                                results.job().covers(vm)
                                                && !(before instanceof VmState.Present previous
                                                        && results.job().covers(previous))
                                        ? results.dueFrom(vm.name(), event.at())
                                        : results;
                    });
        }
    }

    public synchronized List<JobResults> all() {
        return List.copyOf(resultsByJob.values());
    }

    public synchronized Optional<JobResults> find(String job) {
        return Optional.ofNullable(resultsByJob.get(job));
    }

    synchronized void restore(List<Object> records) {
        resultsByJob.clear();
        for (var record : records) {
            if (record instanceof JobResults results) {
                resultsByJob.put(results.job().name(), results);
            }
        }
    }
}
