package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import java.util.function.Supplier;

/**
 * Stops a VM and starts it again. The stop and start requests are both committed before the HTTP
 * response is sent, so the client need not wait for the guest to shut down.
 */
record VmReboot(
        VmName vm, VmCreationHandler.RequestSender sender, Supplier<VmState.Present> currentState) {
    private static final int MAX_POLLS = 100;
    private static final long POLL_INTERVAL_MILLIS = 100;

    VmState run(boolean kill) {
        if (currentState.get() instanceof VmState.Stopped) {
            throw ProblemException.conflict(
                    "VM '%s' is stopped.%s".formatted(vm, VmResource.NOTHING_CHANGED),
                    "Start it: belay vm start " + vm);
        }
        return awaitStoppingThenStart(sender.send(vm, new VmInput.Stop(kill)));
    }

    /**
     * Sends the start request once the guest has begun shutting down. If sent sooner, while the
     * VM's secondary or mirror is still being terminated, the request would cancel the stop. On
     * timeout, sends the request anyway and reports the reboot as canceled.
     */
    private VmState awaitStoppingThenStart(VmState state) {
        for (int poll = 0; poll < maxPolls(state) && !isGuestStoppingOrDown(state); poll++) {
            HandlerGroup.callBlocking(() -> Await.sleepMillis(POLL_INTERVAL_MILLIS));
            try {
                state = currentState.get();
            } catch (RuntimeException _) {
                // Send the start request even if polling fails. The stop request is already
                // committed, so the VM would otherwise stay stopped.
            }
        }
        var stateAfterStart = sender.send(vm, new VmInput.Start());
        if (isGuestStoppingOrDown(state)) {
            return stateAfterStart;
        }
        if (state instanceof VmState.Present present && !present.vm().jobs().isEmpty()) {
            throw ProblemException.conflict(
                    "The reboot was canceled, because it would end %s."
                            .formatted(DiskJobConflicts.describeJobs(present.vm())),
                    "Wait for it or cancel it (belay tasks), or reboot from inside the guest.");
        }
        throw ProblemException.conflict(
                "VM '%s' did not start shutting down in time, so the reboot was canceled."
                        .formatted(vm),
                "For details: belay vm show " + vm);
    }

    /**
     * Leaving lockstep waits for a test write and a checkpoint, whereas a job can take hours. The
     * HTTP request times out after 30 s.
     */
    private static int maxPolls(VmState state) {
        return state instanceof VmState.Present present && present.vm().jobs().isEmpty()
                ? 2 * MAX_POLLS
                : MAX_POLLS;
    }

    private static boolean isGuestStoppingOrDown(VmState state) {
        return state instanceof VmState.Stopping
                || state instanceof VmState.Stopped
                || state instanceof VmState.FailingOver;
    }
}
