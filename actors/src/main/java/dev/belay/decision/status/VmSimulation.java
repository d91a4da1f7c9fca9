package dev.belay.decision.status;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.FailoverCapacity;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.model.PairPurpose;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Runs the VMs' real state machines on copies of their state, for what-if, dry runs and the
 * failover capacity policy.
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

    public ClusterView view() {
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

    /** Returns why the VM's entity would reject the request. */
    public Optional<Decision.Rejected<VmEvent, VmAction>> findRejection(
            VmState state, VmInput.Request request) {
        return decide(state, request) instanceof Decision.Rejected<VmEvent, VmAction> rejected
                ? Optional.of(rejected)
                : Optional.empty();
    }

    private Decision<VmEvent, VmAction> decide(VmState state, VmInput input) {
        return VmStateMachine.decide(
                state, new VmDecisionContext(now, "what if", simulatedView), input);
    }

    /**
     * Like {@link #applyInput}, but also completes the stop that the request begins, and with it a
     * revert or a deletion. The servers' free memory follows.
     */
    public VmState completeRequest(VmState state, VmInput.Request request) {
        var next = applyInput(state, request);
        boolean stops =
                request instanceof VmInput.Stop
                        || request instanceof VmInput.Delete
                        || request instanceof VmInput.Revert;
        if (stops
                && state instanceof Present before
                && next instanceof Present stopping
                && !stopping.vm().shouldRun()) {
            ReplicaIds.current(before)
                    .ifPresent(
                            replica -> addFreeMemory(replica.server(), before.spec().memoryMiB()));
            if (before instanceof VmState.Lockstep pair) {
                addFreeMemory(
                        pair.secondary().server(),
                        PairEligibility.secondServerMemoryMiB(before.spec(), PairPurpose.LOCKSTEP));
            }
            var vm =
                    stopping.vm()
                            .withJobs(List.of())
                            .withPeerState(
                                    new Vm.PeerState(
                                            Vm.PairingAttempts.NONE, Optional.empty(), List.of()));
            next =
                    stopping instanceof VmState.Stopped && !vm.deleting()
                            ? stopping
                            : applyInput(
                                    new VmState.Waiting(vm, List.of()),
                                    new VmInput.BackOffElapsed(vm.epoch()));
        }
        if (next instanceof Placing placing && !(state instanceof Placing)) {
            addFreeMemory(placing.candidate(), -placing.spec().memoryMiB());
        }
        return next;
    }

    public VmState applyInput(VmState state, VmInput input) {
        var next = state;
        if (decide(state, input) instanceof Accepted<VmEvent, ?>(var events, var _)) {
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
        addFreeMemory(
                sync.secondary().server(),
                PairEligibility.secondServerMemoryMiB(sync.spec(), sync.purpose()));
    }

    private void addFreeMemory(ServerName name, int memoryMiB) {
        simulatedView
                .server(name)
                .ifPresent(server ->
                        simulatedView =
                                simulatedView.withServer(
                                        server.withFreeMemory(server.freeMiB() + memoryMiB)));
    }
}
