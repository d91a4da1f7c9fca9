package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Grows mirrored disks while the VM runs. The size is stored first, so that any later start applies
 * it. The VM then gives up its second copy, grows alone, and gets a new one (safety.md 30).
 */
public final class DiskGrowth {
    private DiskGrowth() {}

    public static boolean grows(VmSpec now, VmSpec wish) {
        return !now.disks().equals(wish.disks()) && onlyGrows(now, wish);
    }

    /** Why the VM must not give up its second copy now. */
    static Optional<String> refusal(VmState.Present state, ClusterView view) {
        if (state instanceof VmState.Copying) {
            return Optional.of("it is syncing or migrating");
        }
        if (view.disarming().isPresent()) {
            return Optional.of("the cluster is disarmed, because they could not resync");
        }
        boolean isFailing =
                state.vm().lender().isPresent()
                        || Rights.right(state)
                                .flatMap(right -> Emptying.sickDisk(right.server(), view))
                                .isPresent();
        return Optional.of("its server's storage is failing or full").filter(_ -> isFailing);
    }

    /** Whether the disks are the same, except for sizes that can grow in a running VM. */
    static boolean onlyGrows(VmSpec now, VmSpec wish) {
        return now.disks().size() == wish.disks().size()
                && IntStream.range(0, now.disks().size())
                        .allMatch(k -> onlyGrows(now.disks().get(k), wish.disks().get(k)));
    }

    private static boolean onlyGrows(DiskSpec now, DiskSpec wish) {
        return now.equals(wish)
                || (now.kind() == DiskKind.MIRRORED
                        && !now.isInternal()
                        && !now.fastPath()
                        && wish.sizeMiB() > now.sizeMiB()
                        && now.withSizeMiB(wish.sizeMiB()).equals(wish));
    }

    static List<VmAction> pending(VmState.Running s) {
        return s.vm().isGrowing() && s.vm().mirror().isEmpty()
                ? List.of(new VmAction.GrowDisks(s.right(), s.vm().spec().disks()))
                : List.of();
    }

    static Decision<VmEvent, VmAction> done(
            VmState.Running s, Context now, VmInput.DisksGrown grown) {
        return pending(s).contains(new VmAction.GrowDisks(grown.right(), grown.disks()))
                ? SecondServer.pursue(
                                new VmSteps(now, s).add(new VmEvent.DiskGrowthEnded(now.at())))
                        .accepted()
                : VmSteps.ignored("these sizes are not awaited");
    }
}
