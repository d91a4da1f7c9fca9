package dev.belay.decision.vm.placement;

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
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Decides which VM is placed first when memory is short. If a server has memory for only one of two
 * waiting VMs, the lower-priority VM leaves that memory to the other for up to {@link
 * #YIELD_TIMEOUT}. A running VM is never stopped to free memory for another.
 */
public final class VmPriority {
    /**
     * The VMs of a failed server cannot restart until that server is fenced. This timeout is longer
     * than the default wait for a lease to expire, so that lower-priority VMs do not take the free
     * memory in the meantime.
     */
    public static final Duration YIELD_TIMEOUT = Duration.ofSeconds(10);

    private VmPriority() {}

    /**
     * Returns the VM's claim on free memory. A VM has a claim if it needs a server now or soon
     * will.
     */
    public static Optional<MemoryClaim> memoryClaim(
            VmState state, Optional<DisarmPeriod> disarmPeriod) {
        return claimForState(state)
                .map(claim ->
                        state instanceof Present present
                                ? present.vm()
                                        .failover()
                                        .filter(_ -> disarmPeriod.isPresent())
                                        .map(failover -> restrictTo(failover.from(), claim))
                                        .orElse(claim)
                                : claim);
    }

    /**
     * Limits a claim to one server. While automatic failover is turned off ("disarmed"), a VM can
     * restart only on the server where it last ran.
     */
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

    private static Optional<MemoryClaim> claimForState(VmState state) {
        return switch (state) {
            case Waiting s -> claimExcluding(s, refusingServers(s.refusals()));
            // The server chosen for the VM may still refuse it, so the VM keeps its claim on every
            // eligible server.
            case Placing s -> claimExcluding(s, refusingServers(s.refusals()));
            case FailingOver s -> claimExcluding(s, List.of(s.lostReplica().server()));
            // The VM will restart on another server once it has stopped, so it needs memory there.
            case VmState.Stopping s when s.restartElsewhere() ->
                    claimExcluding(s, List.of(s.replicaId().server()));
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

    private static Optional<MemoryClaim> claimExcluding(
            Present state, List<ServerName> excludedServers) {
        var vm = state.vm();
        var spec = vm.spec();
        boolean awaitsStartOrder =
                !spec.startAfter().isEmpty()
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
     * Restricts the placement to the servers with up-to-date disks, because the VM can start
     * nowhere else.
     */
    private static Placement effectivePlacement(Vm vm) {
        var placement = vm.spec().placement();
        return vm.upToDateServers().isEmpty()
                ? placement
                : new Placement(
                        List.copyOf(vm.upToDateServers()), placement.prefer(), placement.avoid());
    }

    private static List<ServerName> refusingServers(List<PlacementRefusal> refusals) {
        return refusals.stream()
                .filter(PlacementRefusal::reportedByServer)
                .map(PlacementRefusal::server)
                .toList();
    }

    /** Returns a refusal if the needed memory must be left for a higher-priority VM. */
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

    /** Returns the memory that other VMs claim on the server, regardless of their priority. */
    static int claimedMiB(VmSpec spec, ServerView server, ClusterView view) {
        return view.memoryClaims().stream()
                .filter(claim -> !claim.vm().equals(spec.name()))
                .filter(claim -> !claim.excludedServers().contains(server.name()))
                .filter(claim ->
                        ServerEligibility.ineligibilityReason(
                                        claim.placement(), claim.memoryMiB(), server)
                                .isEmpty())
                .mapToInt(MemoryClaim::memoryMiB)
                .sum();
    }

    /**
     * Returns a higher-priority VM whose claim would leave less than {@code neededMiB} of free
     * memory on the server.
     */
    private static Optional<VmName> findVmToYieldTo(
            VmSpec spec, int neededMiB, ServerView server, ClusterView view) {
        int freeMiB = server.freeMiB();
        var claims =
                view.memoryClaims().stream()
                        .filter(claim -> claim.priority() > spec.priority())
                        .filter(claim -> !claim.vm().equals(spec.name()))
                        .filter(claim -> !claim.excludedServers().contains(server.name()))
                        .sorted(
                                Comparator.comparingInt(MemoryClaim::priority)
                                        .reversed()
                                        .thenComparing(claim -> claim.vm().value()))
                        .toList();
        for (var claim : claims) {
            if (ServerEligibility.ineligibilityReason(claim.placement(), claim.memoryMiB(), server)
                            .isPresent()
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
