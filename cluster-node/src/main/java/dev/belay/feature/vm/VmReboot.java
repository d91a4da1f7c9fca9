package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Reboots a VM, and returns once the guest has begun to shut down. A client that waits for the VM
 * to run therefore sees the new boot.
 *
 * @param isOneRequest false while a node of Belay 0.4.0 needs a separate stop and start
 */
record VmReboot(
        VmName vm,
        VmCreationHandler.RequestSender sender,
        Supplier<VmState.Present> currentState,
        boolean isOneRequest) {
    private static final int MAX_POLLS = 100;
    private static final long POLL_INTERVAL_MILLIS = 100;

    VmState run(boolean kill) {
        if (currentState.get() instanceof VmState.Stopped) {
            throw ProblemException.conflict(
                    "VM '%s' is stopped.%s".formatted(vm, VmResource.NOTHING_CHANGED),
                    "Start it: belay vm start " + vm);
        }
        return isOneRequest ? reboot(kill) : stopAndStart(kill);
    }

    private VmState reboot(boolean kill) {
        var state = send(new VmInput.Reboot(kill));
        if (!state.vm().isRebootPending()) {
            return state;
        }
        // Another client may cancel the reboot, and a lookup may return a state from before it.
        var replicas = ReplicaIds.all(state);
        Predicate<VmState.Present> isDecided =
                next ->
                        !next.vm().isMeantToRun()
                                || next.isGuestStoppingOrDown()
                                || ReplicaIds.current(next).filter(replicas::contains).isEmpty();
        state = poll(state, isDecided);
        if (!isDecided.test(state)) {
            state = send(new VmInput.CancelReboot());
        }
        if (!isDecided.test(state)) {
            throw timedOut(state);
        }
        if (!state.vm().isMeantToRun()) {
            throw ProblemException.conflict(
                    "The reboot was canceled, because another request is stopping VM '%s'."
                            .formatted(vm),
                    "For details: belay vm show " + vm);
        }
        return state;
    }

    private VmState stopAndStart(boolean kill) {
        var state = poll(send(new VmInput.Stop(kill)), VmState.Present::isGuestStoppingOrDown);
        var started = send(new VmInput.Start());
        if (!state.isGuestStoppingOrDown()) {
            throw timedOut(state);
        }
        return started;
    }

    private VmState.Present send(VmInput.Request request) {
        return sender.send(vm, request) instanceof VmState.Present state
                ? state
                : currentState.get();
    }

    /** Returns the last state if the condition does not hold in time. */
    private VmState.Present poll(VmState.Present state, Predicate<VmState.Present> isDone) {
        for (int poll = 0; poll < maxPolls(state) && !isDone.test(state); poll++) {
            HandlerGroup.callBlocking(() -> Await.sleepMillis(POLL_INTERVAL_MILLIS));
            try {
                state = currentState.get();
            } catch (RuntimeException _) {
                // The stop is already committed, so the request that follows must still be sent.
            }
        }
        return state;
    }

    private ProblemException timedOut(VmState.Present state) {
        return state.vm().jobs().isEmpty()
                ? ProblemException.conflict(
                        "VM '%s' did not start shutting down in time, so the reboot was canceled."
                                .formatted(vm),
                        "For details: belay vm show " + vm)
                : ProblemException.conflict(
                        "The reboot was canceled, because it would end %s."
                                .formatted(DiskJobConflicts.describeJobs(state.vm())),
                        "Wait for it or cancel it (belay tasks), or reboot from inside the guest.");
    }

    /**
     * Leaving lockstep waits for a checkpoint, whereas a job can take hours. The HTTP request times
     * out after 30 s.
     */
    private static int maxPolls(VmState.Present state) {
        return state.vm().jobs().isEmpty() ? 2 * MAX_POLLS : MAX_POLLS;
    }
}
