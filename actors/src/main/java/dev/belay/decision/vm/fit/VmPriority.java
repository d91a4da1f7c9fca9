package dev.belay.decision.vm.fit;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.MemoryClaim;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Placement;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Who goes first when room is short: a VM leaves a server's room to one of higher priority that
 * waits for room too, could be placed there, and would not fit beside it. It does so for a while
 * only; then it takes what there is, whatever keeps the other. A VM that runs is never stopped for
 * another one.
 */
public final class VmPriority {
    /**
     * This is longer than a lease is waited out, so that a VM whose server is being fenced still
     * gets its room.
     */
    public static final Duration YIELD_TIMEOUT = Duration.ofSeconds(10);

    private VmPriority() {}

    /** What the VM claims of the room that is left, if it waits for some or soon will. */
    public static Optional<MemoryClaim> memoryClaim(VmState state, Optional<DisarmPeriod> disarmPeriod) {
        return memoryClaim(state)
                .map(claim ->
                        state instanceof Present present
                                ? present.vm()
                                        .failover()
                                        .filter(_ -> disarmPeriod.isPresent())
                                        .map(failover -> restrictTo(failover.from(), claim))
                                        .orElse(claim)
                                : claim);
    }

    /** A VM that may not move now claims room only on the server that it was on. */
    private static MemoryClaim restrictTo(ServerName server, MemoryClaim claim) {
        var placement = claim.placement();
        return new MemoryClaim(
                claim.vm(),
                claim.priority(),
                claim.memoryMiB(),
                new Placement(List.of(server), placement.prefer(), placement.avoid()),
                claim.excludedServers(),
                claim.awaitsStartOrder());
    }

    private static Optional<MemoryClaim> memoryClaim(VmState state) {
        return switch (state) {
            case Waiting s -> memoryClaim(s, refusingServers(s.refusals()));
            // It may be refused and go elsewhere, so it claims room on every server that fits.
            case Placing s -> memoryClaim(s, refusingServers(s.refusals()));
            case FailingOver s -> memoryClaim(s, List.of(s.lostReplica().server()));
            // One that was asked to leave its server was promised room elsewhere.
            case VmState.Stopping s when s.restartElsewhere() -> memoryClaim(s, List.of(s.runRight().server()));
            case VmState.Absent _,
                    VmState.Stopped _,
                    VmState.Starting _,
                    VmState.Running _,
                    VmState.Pairing _,
                    VmState.Syncing _,
                    VmState.Lockstep _,
                    VmState.GoingSolo _,
                    VmState.Stopping _,
                    VmState.BackingOff _ ->
                    Optional.empty();
        };
    }

    private static Optional<MemoryClaim> memoryClaim(Present state, List<ServerName> excludedServers) {
        var vm = state.vm();
        var spec = vm.spec();
        boolean awaitsStartOrder =
                !spec.after().isEmpty()
                        && state instanceof Waiting waiting
                        && waiting.refusals().isEmpty();
        return vm.deleting() || vm.desired() == DesiredState.STOPPED
                ? Optional.empty()
                : Optional.of(
                        new MemoryClaim(
                                spec.name(),
                                spec.priority(),
                                spec.memoryMiB(),
                                effectivePlacement(vm),
                                excludedServers,
                                awaitsStartOrder));
    }

    /**
     * A VM claims room only where the newest bytes of its disks are, as it can start nowhere else.
     */
    private static Placement effectivePlacement(Vm vm) {
        var placement = vm.spec().placement();
        return vm.upToDateServers().isEmpty()
                ? placement
                : new Placement(List.copyOf(vm.upToDateServers()), placement.prefer(), placement.avoid());
    }

    private static List<ServerName> refusingServers(List<PlacementRefusal> refusals) {
        return refusals.stream().filter(PlacementRefusal::reportedByServer).map(PlacementRefusal::server).toList();
    }

    /** Why {@code neededMiB} of the server's room are not for this VM now. */
    public static Optional<PlacementRefusal> priorityRefusal(
            VmSpec spec, int neededMiB, ServerView server, ClusterView view) {
        return findVmToYieldTo(spec, neededMiB, server, view)
                .map(otherVm ->
                        new PlacementRefusal(
                                server.name(),
                                "its free memory is being held for higher-priority VM '%s'"
                                        .formatted(otherVm),
                                false));
    }

    /** How much of the server's room others wait for, whoever comes first. */
    static int claimedMiB(VmSpec spec, ServerView server, ClusterView view) {
        return view.claims().stream()
                .filter(claim -> !claim.vm().equals(spec.name()))
                .filter(claim -> !claim.excludedServers().contains(server.name()))
                .filter(claim ->
                        ServerEligibility.ineligibilityReason(claim.placement(), claim.memoryMiB(), server).isEmpty())
                .mapToInt(MemoryClaim::memoryMiB)
                .sum();
    }

    /** The VM for which {@code server}'s room is left, if it is not enough for both. */
    private static Optional<VmName> findVmToYieldTo(
            VmSpec spec, int neededMiB, ServerView server, ClusterView view) {
        int freeMiB = server.freeMiB();
        var claims =
                view.claims().stream()
                        .filter(claim -> claim.priority() > spec.priority())
                        .filter(claim -> !claim.vm().equals(spec.name()))
                        .filter(claim -> !claim.excludedServers().contains(server.name()))
                        .sorted(
                                Comparator.comparingInt(MemoryClaim::priority)
                                        .reversed()
                                        .thenComparing(claim -> claim.vm().value()))
                        .toList();
        for (var claim : claims) {
            if (ServerEligibility.ineligibilityReason(claim.placement(), claim.memoryMiB(), server).isPresent()
                    || claim.memoryMiB() > freeMiB) {
                continue;
            }
            freeMiB -= claim.memoryMiB();
            if (freeMiB < neededMiB) {
                return Optional.of(claim.vm());
            }
        }
        return Optional.empty();
    }
}
