package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.decision.VmInput;
import dev.belay.decision.capacity.CapacityForecast;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.VmSimulation;
import dev.belay.decision.vm.placement.FailoverCapacity;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Runs operations on a copy of all VMs, and judges the state in which each one ends. Dry runs and
 * real runs both use it, so they agree, and nothing is stopped before the last refusal (safety rule
 * 54). It reserves nothing.
 */
final class Rehearsal {
    private final Caller caller;
    private final CapacityRule rule;
    private final ClusterView realView;
    private final Map<VmName, Present> vms = new LinkedHashMap<>();
    private ClusterView view;

    /** How much memory an operation has to leave. */
    enum CapacityRule {
        /** An admin has waived every check. */
        NONE,

        /** A VM that is stopped for a restart must fit on a server again. */
        RESTART,

        /** No VM may also be worse off after a server failure. */
        FAILOVER
    }

    Rehearsal(ClusterReader reader, Caller caller, CapacityRule rule) {
        this.caller = caller;
        this.rule = rule;
        this.realView = reader.view();
        this.view = realView;
        reader.vms().forEach(vm -> vms.put(vm.name(), vm));
    }

    Collection<Present> vms() {
        return Collections.unmodifiableCollection(vms.values());
    }

    VmState stateOf(VmName name) {
        return Optional.<VmState>ofNullable(vms.get(name)).orElse(VmEventHandler.INITIAL_STATE);
    }

    /** Runs the requests of one operation, or throws its refusal and changes nothing. */
    void run(VmName name, VmState before, List<VmInput.Request> requests) {
        var simulation = new VmSimulation(view, Instant.now());
        var state = before;
        for (var request : requests) {
            simulation
                    .findRejection(state, request)
                    .ifPresent(rejected -> {
                        throw new ProblemException(
                                VmResource.toProblem(
                                        name,
                                        new Reply.Refused<>(
                                                rejected.reason(), rejected.message())));
                    });
            state = simulation.completeRequest(state, request);
        }
        if (rule != CapacityRule.NONE
                && ReplicaIds.current(before).isPresent()
                && state instanceof VmState.Waiting waiting) {
            requireRoomToRestart(waiting, simulation.view());
        }
        if (state instanceof Present after) {
            if (!isPlainRestart(before, after, requests)) {
                requireCapacity(List.of(after));
            }
            vms.put(name, after);
        } else {
            vms.remove(name);
        }
        view = simulation.view();
    }

    /** A VM that only returns as it was makes nothing worse, wherever it is placed. */
    private static boolean isPlainRestart(
            VmState before, Present after, List<VmInput.Request> requests) {
        return before instanceof Present old
                && old.vm().isMeantToRun()
                && requests.stream()
                        .anyMatch(request ->
                                request instanceof VmInput.Stop
                                        || request instanceof VmInput.Revert)
                && after.spec().memoryMiB() <= withLargestMemory(old).spec().memoryMiB()
                && after.spec().level() == old.spec().level()
                && after.spec().priority() == old.spec().priority()
                && after.spec().placement().equals(old.spec().placement());
    }

    private static void requireRoomToRestart(VmState.Waiting state, ClusterView view) {
        int missingMiB = FailoverCapacity.missingMiB(state.vm(), view, List.of()).orElse(0);
        if (missingMiB > 0) {
            throw new ProblemException(
                    Problem.Code.NO_ELIGIBLE_SERVER,
                    "VM '%s' could not start again, because it would lack %d MiB of memory.%s"
                            .formatted(state.name(), missingMiB, VmResource.NOTHING_CHANGED),
                    "Give it less memory, or stop another VM. An admin can override this check (command line: --override-capacity; API: overrideCapacity=true).");
        }
    }

    /** Throws if the failover capacity policy refuses these states, which count together. */
    void requireCapacity(List<Present> changedVms) {
        if (rule != CapacityRule.FAILOVER) {
            return;
        }
        var before = vms.values().stream().map(Rehearsal::withLargestMemory).toList();
        var after = new HashMap<VmName, Present>();
        Stream.concat(before.stream(), changedVms.stream())
                .forEach(state -> after.put(state.name(), withLargestMemory(state)));
        var shortfalls = CapacityForecast.shortfalls(realView, after.values());
        var shortfall =
                CapacityForecast.worsening(
                        CapacityForecast.shortfalls(realView, before), shortfalls);
        if (shortfall.isPresent()) {
            throw new ProblemException(
                    Problem.Code.NO_FAILOVER_CAPACITY,
                    "The failover capacity policy refuses this request. "
                            + Admission.describe(shortfall.get(), caller)
                            + (shortfalls.size() > 1
                                    ? " In all, %d VMs would lack memory."
                                            .formatted(shortfalls.size())
                                    : "")
                            + VmResource.NOTHING_CHANGED,
                    "Stop or shrink a VM, or add memory. An admin can override the policy (command line: --override-capacity; API: overrideCapacity=true).");
        }
    }

    /** A reboot applies a pending change without asking again. */
    private static Present withLargestMemory(Present state) {
        int pendingMiB = state.vm().requestedSpec().memoryMiB();
        return pendingMiB <= state.spec().memoryMiB()
                ? state
                : (Present)
                        VmEventHandler.apply(
                                state,
                                new VmEvent.SpecChanged(
                                        Instant.now(), state.spec().withMemoryMiB(pendingMiB)));
    }
}
