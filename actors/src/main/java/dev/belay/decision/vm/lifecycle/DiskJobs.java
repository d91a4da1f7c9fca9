package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.List;

/**
 * Tracks running disk jobs, such as backups, because planned changes to a VM must wait for them
 * (see {@link DiskJobConflicts}). A job is recorded only after it has begun. Its server is then
 * polled until the job has ended or crashed, so that a crashed job does not block the VM
 * permanently.
 */
final class DiskJobs {
    private DiskJobs() {}

    static Decision<VmEvent, VmAction> onJobStarted(
            VmState.Present state, VmDecisionContext context, DiskJob job) {
        if (state.vm().jobs().contains(job) || !ReplicaIds.isInService(state, job.replica())) {
            return VmDecisionBuilder.ignored(
                    "the job is already recorded, or its replica is no longer in service");
        }
        return new VmDecisionBuilder(context, state)
                .addEvent(new VmEvent.DiskJobBegan(context.at(), job))
                .build();
    }

    static Decision<VmEvent, VmAction> onJobFinished(
            VmState.Present state, VmDecisionContext context, DiskJob job) {
        return state.vm().jobs().contains(job)
                ? new VmDecisionBuilder(context, state)
                        .addEvent(new VmEvent.DiskJobEnded(context.at(), job))
                        .build()
                : VmDecisionBuilder.ignored("no such job");
    }

    static List<VmAction> pendingActions(Vm vm) {
        return vm.jobs().stream().<VmAction>map(VmAction.CheckDiskJob::new).toList();
    }

    static boolean mustDeferPlannedChanges(VmDecisionBuilder builder) {
        return DiskJobConflicts.mustDeferChanges(builder.state(), builder.view());
    }

    /**
     * Returns whether a stop request was accepted but has not been carried out yet. Always returns
     * false for a VM in lockstep, because {@link VmSolo} handles that VM's deferred stop.
     */
    static boolean isStopDeferred(VmState.Present state) {
        return !state.vm().shouldRun()
                && (state instanceof VmState.Running
                        || state instanceof VmState.Pairing
                        || state instanceof VmState.Syncing);
    }
}
