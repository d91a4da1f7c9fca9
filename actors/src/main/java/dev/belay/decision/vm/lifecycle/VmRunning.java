package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.state.Vm.SecondarySearch;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.RunRight;

/**
 * Handles inputs for a VM that runs on a single server. Inputs that concern its disk mirror are
 * delegated to {@link VmMirror}.
 */
final class VmRunning {
    private VmRunning() {}

    static Decision<VmEvent, VmAction> whenRunning(
            Running state, VmDecisionContext context, VmInput input) {
        return VmMirror.whenMirrored(state, context, input)
                .orElseGet(() -> whenRunningAlone(state, context, input));
    }

    private static Decision<VmEvent, VmAction> whenRunningAlone(
            Running state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaGone(var runRight, var cause, var detail)
                    when runRight.equals(state.runRight()) ->
                    VmRecovery.onReplicaExited(
                                    new VmDecisionBuilder(context, state), runRight, cause, detail)
                            .build();
            case VmInput.GuestPanicked(var runRight) when runRight.equals(state.runRight()) ->
                    VmRecovery.killForRestart(
                                    new VmDecisionBuilder(context, state),
                                    runRight,
                                    "guest kernel panic",
                                    false)
                            .build();
            case VmInput.LockstepGuestPoweredOff(var runRight)
                    when runRight.equals(state.runRight()) ->
                    VmGuest.terminateAfterPowerOff(new VmDecisionBuilder(context, state), runRight)
                            .build();
            case VmInput.DiskFailed(var runRight, var disk, var reason)
                    when runRight.equals(state.runRight()) ->
                    VmRecovery.killForRestart(
                                    new VmDecisionBuilder(context, state),
                                    runRight,
                                    "disk %s failed: %s".formatted(disk, reason),
                                    true)
                            .build();
            case VmInput.Stabilized(var epoch)
                    when epoch.equals(state.runRight().epoch()) && state.vm().failures() > 0 ->
                    new VmDecisionBuilder(context, state)
                            .add(new VmEvent.VmStabilized(context.at(), epoch))
                            .build();
            case VmInput.DisksGrown report -> DiskGrowth.onDisksGrown(state, context, report);
            case VmInput.Tick _ -> onTick(state, context);
            case VmInput.BackOffElapsed(var epoch) when epoch.equals(state.vm().epoch()) ->
                    SecondServerSearch.retry(
                                    new VmDecisionBuilder(context, state), state.runRight())
                            .build();
            // The pairing with a second server was already abandoned, but the VM's server has not
            // received that decision yet.
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when primary.equals(state.runRight()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.GoSolo(primary, secondary));
            case VmInput.PeerLost(var claimant, var peer, _)
                    when claimant.equals(state.runRight()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.GoSolo(claimant, peer));
            default -> VmRecovery.handleServerLoss(state, state.runRight(), context, input);
        };
    }

    /** Checks, once per second, whether the VM should leave its server or needs a second server. */
    private static Decision<VmEvent, VmAction> onTick(Running state, VmDecisionContext context) {
        var builder = new VmDecisionBuilder(context, state);
        if (VmMigration.shouldCancel(state, context)) {
            return VmMigration.cancel(builder).build();
        }
        if (shouldRestartElsewhere(state, context.view()) && !DiskJobs.mustDeferChanges(builder)) {
            return VmRecovery.restartElsewhere(
                            builder,
                            state.runRight(),
                            EvacuationPolicy.departureReason(state.runRight()))
                    .build();
        }
        // The VM no longer needs to leave its server. VmStabilized clears the record of its failed
        // migrations.
        return hasObsoleteMigrationFailures(state, context.view())
                ? builder.add(new VmEvent.VmStabilized(context.at(), state.runRight().epoch()))
                        .build()
                : SecondServerSearch.advance(builder).build();
    }

    private static boolean hasObsoleteMigrationFailures(Running state, ClusterView view) {
        var vm = state.vm();
        return !vm.needsSecondServer()
                && !vm.secondarySearch().equals(SecondarySearch.NONE)
                && vm.failures() == 0
                && vm.mirror().isEmpty()
                && !EvacuationPolicy.shouldMigrate(vm, state.runRight(), view);
    }

    private static boolean shouldRestartElsewhere(Running state, ClusterView view) {
        return !state.vm().needsLockstep()
                && !EvacuationPolicy.isReadyToMigrate(state.vm(), state.runRight(), view)
                && state.vm().shouldRun()
                && isRestartAllowedByMaintenance(state.runRight(), view)
                // Live migration cannot be ruled out until both servers have reported their QEMU
                // capabilities.
                && view.server(state.runRight().server()).flatMap(ServerView::qemu).isPresent()
                && EvacuationPolicy.findRestartTarget(state.vm(), state.runRight(), view)
                        .flatMap(ServerView::qemu)
                        .isPresent();
    }

    private static boolean isRestartAllowedByMaintenance(RunRight runRight, ClusterView view) {
        return view.server(runRight.server())
                .flatMap(ServerView::maintenance)
                .filter(Maintenance::restartVms)
                .isPresent();
    }
}
