package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.List;

/**
 * Records the jobs that {@link DiskHolds} makes changes wait for. A job is recorded after it has
 * begun, and its server is asked until it is over, so no crash can leave a VM held.
 */
final class DiskJobs {
    private DiskJobs() {}

    static Decision<VmEvent, VmAction> begin(VmState.Present state, Context now, DiskJob job) {
        if (state.vm().jobs().contains(job) || !Rights.isInService(state, job.copy())) {
            return VmSteps.ignored("the job is known, or its disk copy is gone");
        }
        return new VmSteps(now, state).add(new VmEvent.DiskJobBegan(now.at(), job)).accepted();
    }

    static Decision<VmEvent, VmAction> end(VmState.Present state, Context now, DiskJob job) {
        return state.vm().jobs().contains(job)
                ? new VmSteps(now, state).add(new VmEvent.DiskJobEnded(now.at(), job)).accepted()
                : VmSteps.ignored("no such job");
    }

    static List<VmAction> pending(Vm vm) {
        return vm.jobs().stream().<VmAction>map(VmAction.CheckDiskJob::new).toList();
    }

    static boolean holdBack(VmSteps steps) {
        return DiskHolds.isHeld(steps.state(), steps.now().view());
    }

    /** Whether a stop was accepted but not begun. Lockstep resumes such a stop by itself. */
    static boolean isStopDeferred(VmState.Present state) {
        return !state.vm().isWanted()
                && (state instanceof VmState.Running
                        || state instanceof VmState.Pairing
                        || state instanceof VmState.Copying);
    }
}
