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
import dev.belay.model.ReplicaId;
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

    /** Searches at once, or after a delay if earlier attempts failed. */
    static VmDecisionBuilder searchIfNeeded(VmDecisionBuilder builder) {
        if (!(builder.state() instanceof Running running)
                || !shouldSearch(builder, running.replicaId())) {
            return builder;
        }
        return builder.vm().pairingAttempts().failures() > 0
                ? builder.addAction(retryAction(builder.vm()))
                : search(
                        builder,
                        running.replicaId(),
                        ServerEligibility.refusalsReportedByServers(
                                builder.vm().pairingAttempts().refusals()));
    }

    private static boolean shouldSearch(VmDecisionBuilder builder, ReplicaId replicaId) {
        var vm = builder.vm();
        return !vm.isChangingHardware()
                && (vm.needsSecondServer()
                        || (vm.mirror().isEmpty()
                                && !DiskJobs.mustDeferPlannedChanges(builder)
                                && EvacuationPolicy.shouldMigrate(vm, replicaId, builder.view())));
    }

    /**
     * Searches again once the retry delay has elapsed. Servers that refused last time are tried
     * only if no other candidate exists.
     */
    static VmDecisionBuilder retry(VmDecisionBuilder builder, ReplicaId replicaId) {
        if (!shouldSearch(builder, replicaId)) {
            return builder;
        }
        var vm = builder.vm();
        var view = builder.view();
        var priorRefusals =
                ServerEligibility.refusalsReportedByServers(vm.pairingAttempts().refusals());
        boolean hasUntriedCandidate =
                PairEligibility.candidates(
                                vm,
                                choosePurpose(builder, replicaId, priorRefusals),
                                view,
                                replicaId,
                                priorRefusals)
                        .findAny()
                        .isPresent();
        return search(builder, replicaId, hasUntriedCandidate ? priorRefusals : List.of());
    }

    /**
     * Chooses the second server's role, falling back to a disk mirror if no server is eligible for
     * lockstep.
     */
    private static PairPurpose choosePurpose(
            VmDecisionBuilder builder, ReplicaId replicaId, List<PlacementRefusal> priorRefusals) {
        var vm = builder.vm();
        var view = builder.view();
        if (DiskJobs.mustDeferPlannedChanges(builder) && !vm.needsLockstep()) {
            return PairPurpose.MIRROR;
        }
        if (EvacuationPolicy.isReadyToMigrate(vm, replicaId, view) || !vm.needsSecondServer()) {
            return PairPurpose.MIGRATION;
        }
        boolean shouldFallBackToMirror =
                vm.needsLockstep()
                        && vm.assumingLevel(ProtectionLevel.RESTART).needsMirror()
                        && !PairEligibility.hasCandidate(vm, PairPurpose.LOCKSTEP, replicaId, view)
                        // Ignore servers that have not reported their QEMU version. They have just
                        // joined, and may turn out to qualify for lockstep.
                        && PairEligibility.candidates(
                                        vm, PairPurpose.MIRROR, view, replicaId, priorRefusals)
                                .anyMatch(server -> server.qemu().isPresent());
        return shouldFallBackToMirror ? PairPurpose.MIRROR : vm.pairPurpose();
    }

    static VmDecisionBuilder search(
            VmDecisionBuilder builder, ReplicaId replicaId, List<PlacementRefusal> priorRefusals) {
        var vm = builder.vm();
        var view = builder.view();
        var purpose = choosePurpose(builder, replicaId, priorRefusals);
        var candidate =
                PairEligibility.candidates(vm, purpose, view, replicaId, priorRefusals).findFirst();
        if (candidate.isPresent()) {
            var server = candidate.get().name();
            var firstStageOverride =
                    Optional.of(SyncStage.firstFor(purpose))
                            .filter(stage -> stage != vm.firstSyncStage());
            return builder.addEvent(
                            new VmEvent.PairingTried(
                                    builder.at(), server, priorRefusals, firstStageOverride))
                    .addAction(
                            new VmAction.Reserve(
                                    server,
                                    vm.epoch().next(),
                                    PairEligibility.secondServerMemoryMiB(vm.spec(), purpose)));
        }
        recordRefusals(builder, purpose, replicaId, priorRefusals);
        return priorRefusals.isEmpty() ? builder : builder.addAction(retryAction(builder.vm()));
    }

    /**
     * Records why no server qualifies. Adds no event if the VM is in the state {@code Running} and
     * the reasons are unchanged.
     */
    static void recordRefusals(
            VmDecisionBuilder builder,
            PairPurpose purpose,
            ReplicaId replicaId,
            List<PlacementRefusal> priorRefusals) {
        var refusals =
                PairEligibility.refusals(
                        builder.vm(), purpose, builder.view(), replicaId, priorRefusals);
        if (!(builder.state() instanceof Running)
                || !builder.vm().pairingAttempts().refusals().equals(refusals)) {
            builder.addEvent(new VmEvent.NoPeerFound(builder.at(), refusals));
        }
    }

    static VmAction retryAction(Vm vm) {
        return new VmAction.ScheduleBackOffEnd(retryDelay(vm), vm.epoch());
    }

    /** The first delays are short, because the VM is unprotected while it has no second copy. */
    private static Duration retryDelay(Vm vm) {
        if (vm.pairingAttempts()
                .declinedCopy()
                .filter(PlacementRefusal::reportedByServer)
                .isPresent()) {
            // A VM on borrowed disks has no mirror until it has migrated.
            return vm.diskLender().isPresent()
                    ? Duration.ofMinutes(1)
                    : PairEligibility.DELAY_AFTER_DECLINED_COPY;
        }
        int failures = vm.pairingAttempts().failures();
        return failures == 1 || failures == 2
                ? Duration.ofMillis(250L * failures)
                : Duration.ofSeconds(1L << Math.clamp(failures - 2, 0, 4));
    }

    static List<VmAction> pendingActions(Vm vm) {
        boolean isBackingOff =
                vm.pairingAttempts().failures() > 0
                        || !ServerEligibility.refusalsReportedByServers(
                                        vm.pairingAttempts().refusals())
                                .isEmpty();
        return vm.needsSecondServer() && isBackingOff ? List.of(retryAction(vm)) : List.of();
    }
}
