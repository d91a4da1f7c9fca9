package dev.belay.decision.task;

import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ServerName;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;

/**
 * The records in which a checkpoint stores the activity log, beside the state of the backup jobs.
 */
public sealed interface SavedActivity {
    /**
     * An entry.
     *
     * @param isRoutine whether it is a scheduled backup, off-site copy or verification
     */
    record ListedActivity(Activity activity, boolean isRoutine) implements SavedActivity {}

    record RunningTask(long taskId, Activity activity) implements SavedActivity {}

    enum Goal {
        RUN,
        STOP,
        POWER_OFF,
        MIGRATE
    }

    /** A request to a VM whose result is not known yet. */
    record UnfinishedActivity(Activity activity, Goal goal, Optional<ServerName> target)
            implements SavedActivity {}

    record DescribedVm(String name, VmState state) implements SavedActivity {}

    /** The creation of this VM completes a rename, and needs no entry. */
    record RenamedSpec(VmSpec spec) implements SavedActivity {}
}
