package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Finds a second server for a running VM, to serve as its lockstep secondary, disk mirror or
 * migration target.
 */
final class SecondServerSearch {
    private SecondServerSearch() {}

    /**
     * Starts a search if the VM needs a second server. If earlier attempts failed, the search is
     * scheduled with a delay.
     */
    static VmDecisionBuilder advance(VmDecisionBuilder builder) {
        if (!(builder.state() instanceof Running running)
                || !shouldSearch(builder, running.runRight())) {
            return builder;
        }
        return builder.vm().secondarySearch().failures() > 0
                ? builder.addAction(scheduleRetry(builder.vm()))
                : search(
                        builder,
                        running.runRight(),
                        ServerEligibility.reportedRefusals(
                                builder.vm().secondarySearch().refusals()));
    }

    private static boolean shouldSearch(VmDecisionBuilder builder, RunRight runRight) {
        var vm = builder.vm();
        return !vm.isGrowing()
                && (vm.needsSecondServer()
                        || (vm.mirror().isEmpty()
                                && !DiskJobs.mustDeferChanges(builder)
                                && EvacuationPolicy.shouldMigrate(vm, runRight, builder.view())));
    }

    /**
     * Searches again once the retry delay has elapsed. Servers that refused last time are tried
     * only if no other candidate exists.
     */
    static VmDecisionBuilder retry(VmDecisionBuilder builder, RunRight runRight) {
        if (!shouldSearch(builder, runRight)) {
            return builder;
        }
        var vm = builder.vm();
        var view = builder.view();
        var priorRefusals = ServerEligibility.reportedRefusals(vm.secondarySearch().refusals());
        boolean hasUntriedCandidate =
                PairEligibility.candidates(
                                vm,
                                choosePurpose(builder, runRight, priorRefusals),
                                view,
                                runRight,
                                priorRefusals)
                        .findAny()
                        .isPresent();
        return search(builder, runRight, hasUntriedCandidate ? priorRefusals : List.of());
    }

    /**
     * Chooses the second server's role, falling back to a disk mirror if no server is eligible for
     * lockstep.
     */
    private static PairPurpose choosePurpose(
            VmDecisionBuilder builder, RunRight runRight, List<PlacementRefusal> priorRefusals) {
        var vm = builder.vm();
        var view = builder.view();
        if (DiskJobs.mustDeferChanges(builder) && !vm.needsLockstep()) {
            return PairPurpose.MIRROR;
        }
        if (EvacuationPolicy.isReadyToMigrate(vm, runRight, view) || !vm.needsSecondServer()) {
            return PairPurpose.MIGRATION;
        }
        boolean shouldFallBackToMirror =
                vm.needsLockstep()
                        && vm.assumingLevel(ProtectionLevel.RESTART).needsMirror()
                        && !PairEligibility.hasCandidate(vm, PairPurpose.LOCKSTEP, runRight, view)
                        // Do not fall back to a server that has not reported its QEMU version yet.
                        // It has just joined and may still qualify for lockstep.
                        && PairEligibility.candidates(
                                        vm, PairPurpose.MIRROR, view, runRight, priorRefusals)
                                .anyMatch(server -> server.qemu().isPresent());
        return shouldFallBackToMirror ? PairPurpose.MIRROR : vm.pairPurpose();
    }

    static VmDecisionBuilder search(
            VmDecisionBuilder builder, RunRight runRight, List<PlacementRefusal> priorRefusals) {
        var vm = builder.vm();
        var view = builder.view();
        var purpose = choosePurpose(builder, runRight, priorRefusals);
        var candidate =
                PairEligibility.candidates(vm, purpose, view, runRight, priorRefusals).findFirst();
        if (candidate.isPresent()) {
            var server = candidate.get().name();
            var firstStageOverride =
                    Optional.of(SyncStage.firstFor(purpose))
                            .filter(stage -> stage != vm.firstSyncStage());
            return builder.add(
                            new VmEvent.PairingTried(
                                    builder.at(), server, priorRefusals, firstStageOverride))
                    .addAction(
                            new VmAction.Reserve(
                                    server,
                                    vm.epoch().next(),
                                    PairEligibility.secondaryMiB(vm.spec(), purpose)));
        }
        recordRefusals(builder, purpose, runRight, priorRefusals);
        return priorRefusals.isEmpty() ? builder : builder.addAction(scheduleRetry(builder.vm()));
    }

    static void recordRefusals(
            VmDecisionBuilder builder,
            PairPurpose purpose,
            RunRight runRight,
            List<PlacementRefusal> priorRefusals) {
        var refusals =
                PairEligibility.refusals(
                        builder.vm(), purpose, builder.view(), runRight, priorRefusals);
        if (!(builder.state() instanceof Running)
                || !builder.vm().secondarySearch().refusals().equals(refusals)) {
            builder.add(new VmEvent.NoPeerFound(builder.at(), refusals));
        }
    }

    static VmAction scheduleRetry(Vm vm) {
        return new VmAction.ScheduleBackOffEnd(retryDelay(vm), vm.epoch());
    }

    /** The first delays are short, because the VM is unprotected while it has no second copy. */
    private static Duration retryDelay(Vm vm) {
        return Duration.ofSeconds(1L << Math.clamp(vm.secondarySearch().failures() - 2, 0, 4));
    }

    static List<VmAction> pendingActions(Vm vm) {
        boolean isBackingOff =
                vm.secondarySearch().failures() > 0
                        || !ServerEligibility.reportedRefusals(vm.secondarySearch().refusals())
                                .isEmpty();
        return vm.needsSecondServer() && isBackingOff ? List.of(scheduleRetry(vm)) : List.of();
    }
}
