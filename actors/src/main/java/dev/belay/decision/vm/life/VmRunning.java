package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.vm.fit.Emptying;
import dev.belay.decision.vm.state.Vm.Pursuit;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.model.RunRight;

/**
 * What becomes of a VM that runs on one server. {@link VmMirror} tells what a mirror of its disks
 * adds.
 */
final class VmRunning {
    private VmRunning() {}

    static Decision<VmEvent, VmAction> whenRunning(Running s, Context now, VmInput input) {
        return VmMirror.whenMirrored(s, now, input)
                .orElseGet(() -> whenRunningAlone(s, now, input));
    }

    private static Decision<VmEvent, VmAction> whenRunningAlone(
            Running s, Context now, VmInput input) {
        return switch (input) {
            case VmInput.ReplicaGone(var right, var cause, var detail)
                    when right.equals(s.right()) ->
                    VmRecovery.died(new VmSteps(now, s), right, cause, detail).accepted();
            case VmInput.GuestPanicked(var right) when right.equals(s.right()) ->
                    VmRecovery.stopToRestart(
                                    new VmSteps(now, s), right, "guest kernel panic", false)
                            .accepted();
            case VmInput.GuestSwitchedOff(var right) when right.equals(s.right()) ->
                    VmGuest.end(new VmSteps(now, s), right).accepted();
            case VmInput.DiskFailed(var right, var disk, var why) when right.equals(s.right()) ->
                    VmRecovery.stopToRestart(
                                    new VmSteps(now, s),
                                    right,
                                    "disk %s failed: %s".formatted(disk, why),
                                    true)
                            .accepted();
            case VmInput.Settled(var epoch)
                    when epoch.equals(s.right().epoch()) && s.vm().failures() > 0 ->
                    new VmSteps(now, s).add(new VmEvent.VmSettled(now.at(), epoch)).accepted();
            case VmInput.DisksGrown grown -> DiskGrowth.done(s, now, grown);
            case VmInput.Tick _ -> lookAround(s, now);
            case VmInput.BackOffOver(var epoch) when epoch.equals(s.vm().epoch()) ->
                    SecondServer.again(new VmSteps(now, s), s.right()).accepted();
            // That pair was given up, and this server does not know so yet.
            case VmInput.PairRaised(var primary, var secondary, _) when primary.equals(s.right()) ->
                    VmSteps.tell(new VmAction.GoSolo(primary, secondary));
            case VmInput.PartnerLost(var claimant, var partner, _)
                    when claimant.equals(s.right()) ->
                    VmSteps.tell(new VmAction.GoSolo(claimant, partner));
            default -> VmRecovery.whileRightIsOut(s, s.right(), now, input);
        };
    }

    /** Looks each second whether the VM had better leave its server, or should get a second one. */
    private static Decision<VmEvent, VmAction> lookAround(Running s, Context now) {
        var steps = new VmSteps(now, s);
        if (VmMove.isInVain(s, now)) {
            return VmMove.giveUp(steps).accepted();
        }
        if (restarts(s, now.view()) && !DiskJobs.holdBack(steps)) {
            return VmRecovery.restartElsewhere(steps, s.right(), Emptying.why(s.right()))
                    .accepted();
        }
        // What kept the VM from leaving is forgotten when it need not leave any more.
        return staysAfterAll(s, now.view())
                ? steps.add(new VmEvent.VmSettled(now.at(), s.right().epoch())).accepted()
                : SecondServer.pursue(steps).accepted();
    }

    private static boolean staysAfterAll(Running s, ClusterView view) {
        var vm = s.vm();
        return !vm.wantsSecond()
                && !vm.pursuit().equals(Pursuit.NONE)
                && vm.failures() == 0
                && vm.mirror().isEmpty()
                && !Emptying.migrates(vm, s.right(), view);
    }

    private static boolean restarts(Running s, ClusterView view) {
        return !s.vm().wantsPair()
                && !Emptying.passes(s.vm(), s.right(), view)
                && s.vm().isWanted()
                && isToRestart(s.right(), view)
                // Until both have told what their QEMUs can do, it may well be able to move.
                && view.server(s.right().server()).flatMap(ServerView::qemu).isPresent()
                && Emptying.roomToMoveTo(s.vm(), s.right(), view)
                        .flatMap(ServerView::qemu)
                        .isPresent();
    }

    private static boolean isToRestart(RunRight right, ClusterView view) {
        return view.server(right.server())
                .flatMap(ServerView::maintenance)
                .filter(Maintenance::restartVms)
                .isPresent();
    }
}
