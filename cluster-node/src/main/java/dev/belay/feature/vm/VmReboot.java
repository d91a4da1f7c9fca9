package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.VmName;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Stops a VM and starts it again. Both requests are stored before the answer, so nobody has to wait
 * for the guest.
 */
record VmReboot(
        VmName vm,
        VmCreation.Requests requests,
        Supplier<CompletionStage<VmState.Present>> current) {
    private static final int POLLS = 100;
    private static final Executor LATER =
            CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS);

    CompletionStage<VmState> run(boolean kill) {
        return current.get()
                .thenCompose(state -> {
                    if (state instanceof VmState.Stopped) {
                        throw new ProblemException(
                                Problem.Code.CONFLICT,
                                "VM '%s' is stopped.%s".formatted(vm, VmResource.UNCHANGED),
                                "Start it: belay vm start " + vm);
                    }
                    return requests.carry(vm, new VmInput.Stop(kill));
                })
                .thenCompose(state -> start(state, POLLS));
    }

    /**
     * A second copy ends before the guest is asked to stop. A start until then would cancel the
     * stop.
     */
    private CompletionStage<VmState> start(VmState state, int polls) {
        if (state instanceof VmState.Stopping
                || state instanceof VmState.Stopped
                || state instanceof VmState.FailingOver) {
            return requests.carry(vm, new VmInput.Start());
        }
        if (polls == 0) {
            return requests.carry(vm, new VmInput.Start())
                    .thenApply(_ -> {
                        if (state instanceof VmState.Present held && !held.vm().jobs().isEmpty()) {
                            throw new ProblemException(
                                    Problem.Code.CONFLICT,
                                    "The reboot was canceled, because it would end %s."
                                            .formatted(DiskHolds.titles(held.vm())),
                                    "Wait for it or cancel it (belay tasks), or reboot from inside the guest.");
                        }
                        throw new ProblemException(
                                Problem.Code.CONFLICT,
                                "VM '%s' did not start shutting down in time, so the reboot was canceled."
                                        .formatted(vm),
                                "For details: belay vm show " + vm);
                    });
        }
        return CompletableFuture.supplyAsync(current, LATER)
                .thenCompose(next -> next.<VmState>handle((now, _) -> now == null ? state : now))
                .thenCompose(next -> start(next, polls - 1));
    }
}
