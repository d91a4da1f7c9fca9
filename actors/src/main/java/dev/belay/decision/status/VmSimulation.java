package dev.belay.decision.status;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.FailoverCapacity;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Runs the VMs' real state machines on copies of their state, for what-if and the failover capacity
 * policy.
 */
public final class VmSimulation {
    static final Comparator<Present> PLACEMENT_ORDER =
            Comparator.comparingInt((Present vm) -> -vm.spec().priority())
                    .thenComparing(vm -> vm.name().value());

    private final Instant now;

    /** Its free memory shrinks as VMs are placed. */
    private ClusterView simulatedView;

    public VmSimulation(ClusterView view, Instant now) {
        this.simulatedView = view;
        this.now = now;
    }

    ClusterView view() {
        return simulatedView;
    }

    /**
     * Restarts the VMs of a failed server elsewhere, and returns the memory in MiB that is missing
     * for each one that stays down.
     */
    public static Map<VmName, Integer> missingMemory(
            ServerName failedServer, List<Vm> vms, ClusterView view) {
        var simulation =
                new VmSimulation(
                        view.server(failedServer)
                                .map(server -> view.withServer(server.withLive(false)))
                                .orElse(view),
                        Instant.EPOCH);
        var missing = new LinkedHashMap<VmName, Integer>();
        for (var waiting :
                vms.stream()
                        .map(vm -> new VmState.Waiting(vm, List.of()))
                        .sorted(PLACEMENT_ORDER)
                        .toList()) {
            var placed =
                    simulation.applyInput(
                            waiting, new VmInput.PriorityWaitElapsed(waiting.vm().epoch()));
            if (simulation.simulateServerReplies(placed) instanceof VmState.Waiting) {
                FailoverCapacity.missingMiB(waiting.vm(), simulation.view(), List.of()).stream()
                        .filter(mib -> mib > 0)
                        .forEach(mib -> missing.put(waiting.name(), mib));
            }
        }
        return missing;
    }

    /**
     * Returns the VM's state after the servers have completed all pending commands. A pair "goes
     * solo" when one member, the winner, continues without the other.
     */
    VmState simulateServerReplies(VmState state) {
        var next = state;
        if (next instanceof Placing placing) {
            var target = simulatedView.server(placing.candidate()).orElseThrow();
            next =
                    applyInput(
                            next,
                            new VmInput.Reserved(
                                    target.name(),
                                    target.incarnation(),
                                    placing.vm().epoch().next()));
            simulatedView =
                    simulatedView
                            .withServer(
                                    target.withFreeMemory(
                                            target.freeMiB() - placing.spec().memoryMiB()))
                            .withVmBootingOn(placing.name(), target.name());
        }
        if (next instanceof Starting starting) {
            next =
                    applyInput(
                            next, new VmInput.ReplicaStarted(starting.replicaId(), "", List.of()));
        }
        if (next instanceof GoingSolo goingSolo) {
            simulatedView =
                    simulatedView.withVmMigratedTo(
                            goingSolo.winner().vm(), goingSolo.winner().server());
            next =
                    applyInput(
                            next,
                            new VmInput.SoloStarted(
                                    goingSolo.winner(), goingSolo.loser(), List.of()));
        }
        // Skip the delay before the VM looks for a new secondary.
        return next instanceof Running running && running.vm().needsSecondServer()
                ? applyInput(next, new VmInput.BackOffElapsed(running.vm().epoch()))
                : next;
    }

    public VmState applyInput(VmState state, VmInput input) {
        var next = state;
        if (VmStateMachine.decide(
                        state, new VmDecisionContext(now, "what if", simulatedView), input)
                instanceof Accepted<VmEvent, ?>(var events, var _)) {
            for (var event : events) {
                next = VmEventHandler.apply(next, event);
            }
        }
        if (state instanceof VmState.Syncing sync && !(next instanceof VmState.Syncing)) {
            releaseSecondary(sync);
        }
        return next;
    }

    private void releaseSecondary(VmState.Syncing sync) {
        int reservedMiB = PairEligibility.secondServerMemoryMiB(sync.spec(), sync.purpose());
        simulatedView
                .server(sync.secondary().server())
                .ifPresent(server ->
                        simulatedView =
                                simulatedView.withServer(
                                        server.withFreeMemory(server.freeMiB() + reservedMiB)));
    }
}
