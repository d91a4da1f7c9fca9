package dev.belay.decision.vm.fit;

import dev.belay.decision.DiskJob;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Decides who goes first when a {@link DiskJob} meets a planned change that would end it: a
 * migration, an evacuation, a level change, a resize or a stop. A change that comes second waits,
 * and a job that comes second is refused. Nothing that handles a failure waits.
 */
public final class DiskHolds {
    private DiskHolds() {}

    /** Whether planned changes have to wait. Leaving unhealthy hardware is not planned. */
    public static boolean isHeld(VmState state, ClusterView view) {
        if (!(state instanceof VmState.Present present) || present.vm().jobs().isEmpty()) {
            return false;
        }
        var vm = present.vm();
        boolean isUnhealthy =
                Rights.right(state)
                        .flatMap(right -> view.sick(right.server(), vm.spec()))
                        .isPresent();
        boolean isKilled = vm.deleting() || vm.wish().revert().isPresent();
        return vm.lender().isEmpty() && !isKilled && !(isUnhealthy && vm.isWanted());
    }

    /** Names the jobs that a planned change is waiting for. */
    public static Optional<String> awaited(VmState.Present state, ClusterView view) {
        if (!isHeld(state, view)) {
            return Optional.empty();
        }
        boolean isEvacuated =
                Rights.right(state).filter(right -> view.isEmptied(right.server())).isPresent();
        return isEvacuated || plannedChange(state, view).isPresent()
                ? Optional.of(titles(state.vm()))
                : Optional.empty();
    }

    /** Names all jobs of the VM. */
    public static String titles(Vm vm) {
        return vm.jobs().stream()
                .map(DiskJob::title)
                .distinct()
                .collect(Collectors.joining(" and "));
    }

    /** Explains why no job may begin now. */
    public static Optional<String> refusal(VmState.Present state, ClusterView view) {
        return plannedChange(state, view)
                .map(change ->
                        "The %s of VM '%s' is pending or in progress; try again when it has finished"
                                .formatted(change, state.vm().spec().name()));
    }

    /** Names the planned change that is requested or under way. */
    public static Optional<String> plannedChange(VmState.Present state, ClusterView view) {
        var vm = state.vm();
        if (Rights.isNotKnownToRun(state) || vm.lender().isPresent()) {
            return Optional.empty();
        }
        if (!vm.isWanted()) {
            return Optional.of("shutdown");
        }
        if (vm.isGrowing() && Rights.secondary(state).isPresent()) {
            return Optional.of("disk resize");
        }
        if (isMigrating(state, view)) {
            return Optional.of("migration");
        }
        if (vm.mirror().filter(mirror -> view.isEmptied(mirror.server())).isPresent()) {
            return Optional.of("evacuation");
        }
        return Optional.of("level change").filter(_ -> isChangingLevel(state, view));
    }

    private static boolean isMigrating(VmState.Present state, ClusterView view) {
        return switch (state) {
            case VmState.Running s -> Emptying.passes(s.vm(), s.right(), view);
            case VmState.Pairing s -> s.purpose() == PairPurpose.MIGRATION;
            case VmState.Copying s -> s.purpose() == PairPurpose.MIGRATION;
            case VmState.Lockstep s -> Emptying.stays(s, view).isPresent();
            default -> false;
        };
    }

    private static boolean isChangingLevel(VmState.Present state, ClusterView view) {
        var vm = state.vm();
        return state instanceof VmState.Running s
                ? vm.wantsPair()
                        && vm.mirror().isPresent()
                        && PairFit.mayTake(vm, PairPurpose.LOCKSTEP, s.right(), view)
                : state instanceof VmState.Lockstep && !vm.wantsPair();
    }
}
