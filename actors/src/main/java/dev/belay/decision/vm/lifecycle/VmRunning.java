package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.state.Vm.PairingAttempts;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.ReplicaId;

/**
 * Handles inputs for a VM that runs on a single server. Inputs that concern its disk mirror are
 * delegated to {@link VmMirror}.
 */
final class VmRunning {
    private VmRunning() {}

    static Decision<VmEvent, VmAction> whenRunning(
            Running state, VmDecisionContext context, VmInput input) {
        return VmMirror.whenMirrored(state, context, input)
                .orElseGet(() -> onNonMirrorInput(state, context, input));
    }

    private static Decision<VmEvent, VmAction> onNonMirrorInput(
            Running state, VmDecisionContext context, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaGone(var replicaId, var cause, var detail)
                    when replicaId.equals(state.replicaId()) ->
                    VmRecovery.onReplicaExited(
                                    new VmDecisionBuilder(context, state), replicaId, cause, detail)
                            .build();
            case VmInput.GuestPanicked(var replicaId) when replicaId.equals(state.replicaId()) ->
                    VmRecovery.killForRestart(
                                    new VmDecisionBuilder(context, state),
                                    replicaId,
                                    "guest kernel panic",
                                    false)
                            .build();
            case VmInput.LockstepGuestPoweredOff(var replicaId)
                    when replicaId.equals(state.replicaId()) ->
                    VmGuestEvents.terminateAfterPowerOff(
                                    new VmDecisionBuilder(context, state), replicaId)
                            .build();
            case VmInput.DiskFailed(var replicaId, var disk, var reason)
                    when replicaId.equals(state.replicaId()) ->
                    VmRecovery.killForRestart(
                                    new VmDecisionBuilder(context, state),
                                    replicaId,
                                    "disk %s failed: %s".formatted(disk, reason),
                                    true)
                            .build();
            case VmInput.Stabilized(var epoch)
                    when epoch.equals(state.replicaId().epoch())
                            && state.vm().consecutiveFailures() > 0 ->
                    new VmDecisionBuilder(context, state)
                            .addEvent(new VmEvent.VmStabilized(context.at(), epoch))
                            .build();
            case VmInput.DisksGrown report -> DiskGrowth.onDisksGrown(state, context, report);

            case VmInput.Tick _ -> onTick(state, context);
            case VmInput.BackOffElapsed(var epoch) when epoch.equals(state.vm().epoch()) ->
                    SecondServerSearch.retry(
                                    new VmDecisionBuilder(context, state), state.replicaId())
                            .build();
            // The pairing with a second server was already abandoned, but the VM's server has not
            // received that decision yet. Repeat GoSolo, the command to continue without the peer.
            case VmInput.SyncCompleted(var primary, var secondary, _)
                    when primary.equals(state.replicaId()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.GoSolo(primary, secondary));
            case VmInput.PeerLost(var reporter, var peer, _)
                    when reporter.equals(state.replicaId()) ->
                    VmDecisionBuilder.actionOnly(new VmAction.GoSolo(reporter, peer));
            default -> VmRecovery.handleServerLoss(state, state.replicaId(), context, input);
        };
    }

    /** Checks, once per second, whether the VM should leave its server or needs a second server. */
    private static Decision<VmEvent, VmAction> onTick(Running state, VmDecisionContext context) {
        var builder = new VmDecisionBuilder(context, state);
        if (VmMigration.shouldCancel(state, context)) {
            return VmMigration.cancel(builder).build();
        }
        if (shouldRestartElsewhere(state, context.view())
                && !DiskJobs.mustDeferPlannedChanges(builder)) {
            return VmRecovery.shutDownToRestartElsewhere(
                            builder,
                            state.replicaId(),
                            EvacuationPolicy.maintenanceReason(state.replicaId()))
                    .build();
        }
        // VmStabilized clears the record of failed migrations, which is obsolete once the VM no
        // longer needs to leave its server.
        return hasObsoleteMigrationFailures(state, context.view())
                ? builder.addEvent(
                                new VmEvent.VmStabilized(context.at(), state.replicaId().epoch()))
                        .build()
                : SecondServerSearch.searchIfNeeded(builder).build();
    }

    private static boolean hasObsoleteMigrationFailures(Running state, ClusterView view) {
        var vm = state.vm();
        return !vm.needsSecondServer()
                && !vm.pairingAttempts().equals(PairingAttempts.NONE)
                && vm.consecutiveFailures() == 0
                && vm.mirror().isEmpty()
                && !EvacuationPolicy.shouldMigrate(vm, state.replicaId(), view);
    }

    private static boolean shouldRestartElsewhere(Running state, ClusterView view) {
        return !state.vm().needsLockstep()
                && !EvacuationPolicy.isReadyToMigrate(state.vm(), state.replicaId(), view)
                && state.vm().shouldRun()
                && isRestartAllowedByMaintenance(state.replicaId(), view)
                // Wait until the current server and the target server have reported their QEMU
                // capabilities, because live migration may turn out to be possible.
                && view.server(state.replicaId().server()).flatMap(ServerView::qemu).isPresent()
                && EvacuationPolicy.findRestartTarget(state.vm(), state.replicaId(), view)
                        .flatMap(ServerView::qemu)
                        .isPresent();
    }

    private static boolean isRestartAllowedByMaintenance(ReplicaId replicaId, ClusterView view) {
        return view.server(replicaId.server())
                .flatMap(ServerView::maintenance)
                .filter(Maintenance::restartVms)
                .isPresent();
    }
}
