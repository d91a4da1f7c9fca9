package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.model.ReplicaId;
import java.util.List;

/**
 * Keeps a lockstep instance whose disk cannot be read from winning, which would outdate the other
 * copy (safety rule 47). A split pair releases no output until it has a winner, so both copies
 * still have every acknowledged write.
 */
final class UnusableSurvivors {
    private UnusableSurvivors() {}

    /** Nodes of Belay 0.4.0 know no way to end lockstep without a winner. */
    static boolean isUnusable(Lockstep state, ReplicaId survivor, VmDecisionContext context) {
        var vm = state.vm();
        return context.convertsMirrors()
                && vm.spec().isMirrored()
                && PairDisks.isUnreadable(vm, survivor, context.view())
                && vm.copyHealth().checkOf(state.peerOf(survivor)).verdict() != CopyVerdict.DAMAGED;
    }

    /**
     * Waits, or restarts the VM with both copies up to date. Waiting is safe, because the loss is
     * reported again.
     */
    static VmDecisionBuilder onPeerLost(
            Lockstep state,
            VmDecisionContext context,
            ReplicaId survivor,
            VmInput loss,
            String reason) {
        var vm = state.vm();
        var view = context.view();
        var builder = new VmDecisionBuilder(context, state);
        if ((PairDisks.onlyHangs(vm, survivor, view) && !canPrimaryRestart(state, loss, view))
                || mayPeerWin(state, survivor, loss, view)) {
            return builder;
        }
        var cause =
                "%s, and the instance on server %s was lost: %s"
                        .formatted(
                                PairDisks.fault(vm, survivor, view).orElseThrow(),
                                state.peerOf(survivor).server(),
                                reason);
        return restart(endWithoutWinner(builder, state, cause), state.primary(), loss, cause);
    }

    /** The caller must end the primary in the same decision, because it now has no peer. */
    static VmDecisionBuilder endWithoutWinner(
            VmDecisionBuilder builder, Lockstep state, String reason) {
        return builder.addEvent(
                        new VmEvent.LockstepAbandoned(
                                builder.at(), state.primary(), state.secondary(), reason))
                .addAction(new VmAction.StopReplica(state.secondary(), true));
    }

    /** The survivor's own disk errors break the connection too, so its claim proves nothing. */
    private static boolean mayPeerWin(
            Lockstep state, ReplicaId survivor, VmInput loss, ClusterView view) {
        var vm = state.vm();
        var peer = state.peerOf(survivor);
        boolean mayBeAlive =
                loss instanceof VmInput.PeerLost
                        || (loss instanceof VmInput.ReplicaHung hang
                                && hang.reason().equals(VmInput.ReplicaHung.DISK_STALLED));
        // A primary can restart on its repaired disk at once. A secondary must await the primary.
        if (survivor.equals(state.primary()) && PairDisks.isDetached(vm, survivor)) {
            return mayBeAlive
                    && ServerEligibility.canContinueWithoutPeer(view, peer)
                    && !PairDisks.isUnreadable(vm, peer, view);
        }
        return mayBeAlive && !isDead(vm, peer, view);
    }

    /** Only the primary must end before a restart, which an instance on a hung disk cannot. */
    private static boolean canPrimaryRestart(Lockstep state, VmInput loss, ClusterView view) {
        var primary = state.primary();
        return ReplicaIds.isTerminatedOrLost(loss, primary)
                && view.server(primary.server())
                        .filter(ClusterView.ServerView::acceptsWork)
                        .isPresent()
                && PairDisks.failedDisk(primary.server(), view).isEmpty();
    }

    private static boolean isDead(Vm vm, ReplicaId replica, ClusterView view) {
        return PairDisks.isUnreadable(vm, replica, view) && !PairDisks.onlyHangs(vm, replica, view);
    }

    private static VmDecisionBuilder restart(
            VmDecisionBuilder builder, ReplicaId primary, VmInput loss, String reason) {
        if (ReplicaIds.reportsServerLoss(loss, primary)) {
            return VmRecovery.onServerLost(
                    builder,
                    primary,
                    loss instanceof VmInput.ServerLost report ? report.evidence() : List.of());
        }
        if (loss instanceof VmInput.ReplicaGone(var exited, var cause, var detail)
                && exited.equals(primary)) {
            return VmRecovery.onReplicaExited(builder, primary, cause, detail);
        }
        // A detached copy is on a repaired disk, so the VM may restart in place.
        return VmRecovery.killForRestart(
                builder,
                primary,
                reason,
                PairDisks.isUnreadable(builder.vm(), primary, builder.view())
                        && !PairDisks.isDetached(builder.vm(), primary));
    }
}
