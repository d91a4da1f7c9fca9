package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.fit.DiskJobConflicts;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.List;

/**
 * Records the jobs that {@link DiskJobConflicts} makes changes wait for. A job is recorded after it has
 * begun, and its server is asked until it is over, so no crash can leave a VM held.
 */
final class DiskJobs {
    private DiskJobs() {}

    static Decision<VmEvent, VmAction> begin(VmState.Present state, VmDecisionContext context, DiskJob job) {
        if (state.vm().jobs().contains(job) || !RunRights.isInService(state, job.replica())) {
            return VmDecisionBuilder.ignored("the job is known, or its disk copy is gone");
        }
        return new VmDecisionBuilder(context, state).add(new VmEvent.DiskJobBegan(context.at(), job)).build();
    }

    static Decision<VmEvent, VmAction> end(VmState.Present state, VmDecisionContext context, DiskJob job) {
        return state.vm().jobs().contains(job)
                ? new VmDecisionBuilder(context, state).add(new VmEvent.DiskJobEnded(context.at(), job)).build()
                : VmDecisionBuilder.ignored("no such job");
    }

    static List<VmAction> pendingActions(Vm vm) {
        return vm.jobs().stream().<VmAction>map(VmAction.CheckDiskJob::new).toList();
    }

    static boolean mustDeferChanges(VmDecisionBuilder builder) {
        return DiskJobConflicts.mustDeferChanges(builder.state(), builder.context().view());
    }

    /** Whether a stop was accepted but not begun. Lockstep resumes such a stop by itself. */
    static boolean isStopDeferred(VmState.Present state) {
        return !state.vm().shouldRun()
                && (state instanceof VmState.Running
                        || state instanceof VmState.Pairing
                        || state instanceof VmState.Syncing);
    }
}
