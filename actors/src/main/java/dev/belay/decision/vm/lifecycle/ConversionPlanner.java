package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Decides when a {@link MirrorConversion} begins, and with which server. */
final class ConversionPlanner {
    /**
     * Another server needs a copy of all disks, so it is tried only once, and not after a passing
     * failure.
     */
    private static final int FAILURES_BEFORE_OTHER_SERVER = 3;

    private ConversionPlanner() {}

    /** Returns whether a new second server gets the disks first, and the memory afterward. */
    static boolean startsAsMirror(VmDecisionContext context, Vm vm, PairPurpose purpose) {
        return context.convertsMirrors() && purpose != PairPurpose.MIRROR && vm.spec().isMirrored();
    }

    /** Begins a conversion, unless the last one has failed and its delay has not elapsed. */
    static VmDecisionBuilder beginUnlessDelayed(
            VmDecisionBuilder builder, Running state, PairPurpose purpose) {
        if (VmMigration.shouldCancel(state, builder.context())) {
            return VmMigration.cancel(builder);
        }
        return reportedRefusals(state.vm()).isEmpty() ? begin(builder, state, purpose) : builder;
    }

    static VmDecisionBuilder retry(VmDecisionBuilder builder, Running state) {
        var vm = state.vm();
        if (vm.isChangingHardware() || DiskJobs.mustDeferPlannedChanges(builder)) {
            return builder;
        }
        if (vm.needsLockstep()) {
            return begin(builder, state, PairPurpose.LOCKSTEP);
        }
        boolean mayMigrate =
                vm.pairingAttempts().failures() < EvacuationPolicy.MAX_MIGRATION_ATTEMPTS
                        || vm.pairingAttempts().declinedCopy().isPresent();
        return mayMigrate && EvacuationPolicy.shouldMigrate(vm, state.replicaId(), builder.view())
                ? begin(builder, state, PairPurpose.MIGRATION)
                : builder;
    }

    /**
     * Returns whether the VM waits to retry a conversion, which a stable mirror does not hasten.
     */
    static boolean isDelayed(VmDecisionContext context, Vm vm) {
        return context.convertsMirrors() && vm.needsLockstep() && !reportedRefusals(vm).isEmpty();
    }

    private static List<PlacementRefusal> reportedRefusals(Vm vm) {
        return ServerEligibility.refusalsReportedByServers(vm.pairingAttempts().refusals());
    }

    private static VmDecisionBuilder begin(
            VmDecisionBuilder builder, Running state, PairPurpose purpose) {
        var primary = state.replicaId();
        var mirror = state.vm().mirror().orElseThrow();
        var view = builder.view();
        var target = chooseServer(state, purpose, view);
        if (target.isEmpty()) {
            SecondServerSearch.recordRefusals(builder, purpose, primary, List.of());
            return builder;
        }
        if (!ServerEligibility.canContinueWithoutPeer(view, primary)
                || !ServerEligibility.isEligibleToRun(view, mirror)) {
            return builder;
        }
        if (!target.get().name().equals(mirror.server())) {
            return replaceMirror(builder, state, purpose, target.get());
        }
        if (mayDiffer(state.vm(), mirror) && !PairDisks.mustKeepPeer(state, view)) {
            return VmMirror.dropMirrorIfSafe(
                    builder, state, "its disk copy must be resynced before a guest runs on it");
        }
        // From a faulty disk, the guest only escapes, even to a copy that may differ.
        return purpose == PairPurpose.MIGRATION || !PairDisks.mustKeepPeer(state, view)
                ? MirrorConversion.begin(builder, primary, mirror, purpose)
                : builder;
    }

    /** Prefers the mirror's server, which has the disks, unless that breaks up anti-affinity. */
    private static Optional<ServerView> chooseServer(
            Running state, PairPurpose purpose, ClusterView view) {
        var vm = state.vm();
        var avoided =
                reportedRefusals(vm).stream()
                        .filter(refusal ->
                                refusal.kind() == RefusalReason.Kind.MEMORY
                                        || (refusal.kind() == RefusalReason.Kind.OTHER
                                                && vm.pairingAttempts().failures()
                                                        == FAILURES_BEFORE_OTHER_SERVER))
                        .toList();
        var candidates =
                PairEligibility.candidates(vm, purpose, view, state.replicaId(), avoided).toList();
        if (candidates.isEmpty()) {
            candidates =
                    PairEligibility.candidates(vm, purpose, view, state.replicaId(), List.of())
                            .toList();
        }
        var mirrorServer = vm.mirror().orElseThrow().server();
        return candidates.stream()
                .min(
                        Comparator.comparingLong((ServerView server) ->
                                        purpose == PairPurpose.MIGRATION
                                                ? view.antiAffinityConflicts(
                                                        vm.spec(), server.name())
                                                : 0)
                                .thenComparing(server -> !server.name().equals(mirrorServer)));
    }

    private static boolean mayDiffer(Vm vm, ReplicaId mirror) {
        return vm.copyHealth().dispute().isPresent()
                || vm.copyHealth().checkOf(mirror).verdict() != CopyVerdict.SOUND;
    }

    /** Does not wait for the reservation, because a refusal aborts the sync. */
    private static VmDecisionBuilder replaceMirror(
            VmDecisionBuilder builder, Running state, PairPurpose purpose, ServerView server) {
        var vm = state.vm();
        var primary = state.replicaId();
        var newMirror =
                new ReplicaId(state.name(), vm.epoch().next(), server.name(), server.incarnation());
        builder.addEvent(
                        new VmEvent.PairingTried(
                                builder.at(),
                                server.name(),
                                reportedRefusals(vm),
                                Optional.of(SyncStage.firstFor(purpose))))
                .addEvent(new VmEvent.PairGranted(builder.at(), primary, newMirror, true));
        RivalCopies.keep(builder, primary.server(), server.name());
        var syncing = (Syncing) builder.state();
        return builder.addAction(VmActions.reserveForSecondary(syncing))
                .addAction(VmPairing.prepareSecondaryAction(syncing));
    }

    /**
     * Returns whether a pair can leave lockstep without a resync. Only a pair that began as a
     * mirror can, and its conversion has then used an epoch.
     */
    static boolean canSecondaryBecomeMirror(Lockstep state, ClusterView view) {
        var vm = state.vm();
        return vm.epoch().isAfter(state.secondary().epoch())
                && (vm.shouldRun() || needsMirrorForShutdown(state, view))
                && !vm.isChangingHardware()
                && (!view.isInMaintenance(state.secondary().server())
                        || PairDisks.mustKeepPeer(state, view))
                && ServerEligibility.canContinueWithoutPeer(view, state.primary())
                && ServerEligibility.canContinueWithoutPeer(view, state.secondary());
    }

    /**
     * A disk may fail during a shutdown, or hang already without being detected. If a fault is
     * known, the instance on the other disk shuts down alone.
     */
    private static boolean needsMirrorForShutdown(Lockstep state, ClusterView view) {
        var vm = state.vm();
        return !vm.deleting()
                && vm.intent().revert().isEmpty()
                && !PairDisks.mustKeepPeer(state, view)
                && PairDisks.peerFault(state, view).isEmpty();
    }

    /**
     * Returns whether a migration's source can stay on as the mirror. Otherwise the VM has one disk
     * copy until a new mirror is synced.
     */
    static boolean canSourceBecomeMirror(Syncing state, ClusterView view) {
        var vm = state.vm();
        var source = state.primary();
        return vm.needsMirror()
                // Only a QEMU that ends releases its other disks, and libvirt ends a whole domain.
                && PairEligibility.areAllDisksMirrored(vm)
                && !vm.spec().usesFastPath()
                && vm.spec().adopted().isEmpty()
                && !mayDiffer(vm, source)
                && !PairDisks.isDetached(vm, source)
                && !view.isInMaintenance(source.server())
                && EvacuationPolicy.unhealthyDisk(source.server(), view).isEmpty()
                && ServerEligibility.canContinueWithoutPeer(view, source)
                && ServerEligibility.canContinueWithoutPeer(view, state.secondary());
    }
}
