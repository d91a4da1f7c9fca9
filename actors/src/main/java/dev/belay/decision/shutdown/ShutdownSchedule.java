package dev.belay.decision.shutdown;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.shutdown.ClusterShutdown.Participant;
import dev.belay.decision.shutdown.ClusterShutdown.Phase;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Decides what is due at one moment of a cluster shutdown. The end of the allowed time is reserved:
 * remaining guests are killed when the reserve begins, and all machines begin to power off in its
 * first half.
 *
 * @param elapsed the time since the shutdown began
 */
public record ShutdownSchedule(ClusterShutdown shutdown, Duration elapsed) {
    private static final Duration MAX_RESERVE = Duration.ofSeconds(90);

    /** Without this wait, all VMs would start on the first server that boots. */
    static final Duration WAIT_FOR_OTHER_NODES = Duration.ofSeconds(90);

    private Duration reserve() {
        return Collections.min(List.of(MAX_RESERVE, shutdown.within().dividedBy(3)));
    }

    private Duration guestTime() {
        return shutdown.within().minus(reserve());
    }

    private boolean hasPassed(Duration time) {
        return elapsed.compareTo(time) >= 0;
    }

    public boolean isKillDue() {
        return hasPassed(guestTime());
    }

    /** Returns the running VMs that must be recorded before they are stopped. */
    public List<VmName> unrecordedVms(Collection<Present> vms) {
        var recorded = Set.copyOf(shutdown.vms());
        return vms.stream()
                .filter(state -> state.vm().isMeantToRun())
                .map(Present::name)
                .filter(name -> !recorded.contains(name))
                .toList();
    }

    /**
     * Returns the VMs that should be stopping. A VM waits for those that start after it, but each
     * step of the start order gets only its share of the time, so that a slow guest cannot get a
     * database killed.
     */
    public List<Present> vmsToStop(Collection<Present> vms) {
        var awaited =
                vms.stream()
                        .filter(ShutdownSchedule::isUp)
                        .flatMap(state -> state.spec().startAfter().stream())
                        .collect(toSet());
        var steps = startOrder(vms).reversed();
        for (int step = 0;
                step < steps.size()
                        && hasPassed(guestTime().multipliedBy(step).dividedBy(steps.size()));
                step++) {
            steps.get(step).forEach(awaited::remove);
        }
        return vms.stream()
                .filter(state -> isUp(state) && (isKillDue() || !awaited.contains(state.name())))
                .toList();
    }

    private static boolean isUp(Present state) {
        return !(state instanceof VmState.Stopped);
    }

    /** Groups the recorded VMs so that each comes after its dependencies. */
    public List<List<VmName>> startOrder(Collection<Present> vms) {
        var recorded = Set.copyOf(shutdown.vms());
        var remaining = new LinkedHashMap<VmName, List<VmName>>();
        vms.stream()
                .filter(state -> recorded.contains(state.name()))
                .forEach(state -> remaining.put(state.name(), state.spec().startAfter()));
        var steps = new ArrayList<List<VmName>>();
        while (!remaining.isEmpty()) {
            var ready =
                    remaining.entrySet().stream()
                            .filter(vm -> vm.getValue().stream().noneMatch(remaining::containsKey))
                            .map(Map.Entry::getKey)
                            .toList();
            // Two concurrent changes can create a cycle.
            steps.add(ready.isEmpty() ? List.copyOf(remaining.keySet()) : ready);
            steps.getLast().forEach(remaining::remove);
        }
        return steps;
    }

    /** A VM on a lost server may never be confirmed as stopped. */
    public boolean areVmsDone(Collection<Present> vms) {
        return vms.stream().noneMatch(ShutdownSchedule::isUp)
                || hasPassed(guestTime().plus(reserve().dividedBy(4)));
    }

    /**
     * Returns whether a participant should power off. At the deadline it does so even without
     * quorum.
     *
     * @param mustOutlastOthers whether it is a voter, and a participant without a vote is still up
     */
    public boolean isPowerOffDue(boolean mustOutlastOthers) {
        return shutdown.keepsVmsStopped()
                && !isTooLate(untilLatestPowerOff())
                && ((shutdown.phase() == Phase.POWERING_OFF && !mustOutlastOthers)
                        || !untilLatestPowerOff().isPositive());
    }

    public Duration untilLatestPowerOff() {
        return guestTime().plus(reserve().dividedBy(2)).minus(elapsed);
    }

    /**
     * A machine that is still on well after the deadline has outlasted the outage, and nothing
     * would switch it on again.
     */
    public static boolean isTooLate(Duration untilLatestPowerOff) {
        return untilLatestPowerOff.plus(MAX_RESERVE).isNegative();
    }

    /**
     * Returns whether the VMs should start again. One node that reboots while the others are still
     * shutting down is no proof that power is back.
     *
     * @param settledFor the time since the list of participants changed, or since this node started
     */
    public boolean isPowerBack(Predicate<ServerName> isReachable, Duration settledFor) {
        var awaited =
                shutdown.participants().stream()
                        .filter(node -> !node.hasReturned())
                        .map(Participant::node)
                        .toList();
        if (shutdown.hasAnyNodeReturned() && awaited.isEmpty()) {
            return true;
        }
        return settledFor.compareTo(WAIT_FOR_OTHER_NODES) >= 0
                && (awaited.stream().noneMatch(isReachable)
                        || (shutdown.hasAnyNodeReturned() && hasPassed(shutdown.within())));
    }
}
