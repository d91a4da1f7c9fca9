package dev.belay.decision.status;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.explanation.OnlyCopyExplanation;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.UnreachablePairs;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.WireName;

/** A VM's overall status in the web console, the CLI and the metrics. */
public enum VmCondition {
    /** The VM is stopped on purpose. */
    OFF,
    /** A stop was requested, but the guest is not off yet. */
    STOPPING,
    /** The guest is shutting down and will start again. */
    REBOOTING,
    DOWN,
    /**
     * It is unknown whether the VM runs, because its server is unreachable, quorum is lost, a disk
     * that it writes to hangs, or its health check fails.
     */
    @WireName("PERHAPS_DOWN")
    POSSIBLY_DOWN,
    STARTING,
    /** The VM runs, but is degraded or not protected against the next failure. */
    UNPROTECTED,
    /** The VM runs and is being synced to another server. */
    SYNCING,
    PROTECTED;

    public static VmCondition of(Present state, ClusterView view) {
        if (!state.vm().shouldRun() && !state.vm().isRebootPending()) {
            return state instanceof Stopped ? OFF : STOPPING;
        }
        if (!view.quorum().hasQuorum() || OnlyCopyExplanation.isUnreachable(state, view)) {
            return POSSIBLY_DOWN;
        }
        if (state.vm().isRebootPending()) {
            return REBOOTING;
        }
        return switch (state) {
            case Placing _, Starting _ -> STARTING;
            case Stopping s when !s.kill() -> REBOOTING;
            case Stopped _, Waiting _, Stopping _, FailingOver _, BackingOff _ -> DOWN;
            // The VM runs on two servers, so it outlasts one of them if both disks are readable.
            case Lockstep s ->
                    UnreachablePairs.isUnreachable(s, view)
                                    || (VmExplanation.isStatusStale(s, view)
                                            && PairDisks.hasUnreadableMember(s, view))
                            ? POSSIBLY_DOWN
                            : fromProtection(s, view);
            case GoingSolo s -> fromProtection(s, view);
            case Running _, Pairing _, Syncing _ ->
                    VmExplanation.isStatusStale(state, view)
                            ? POSSIBLY_DOWN
                            : fromProtection(state, view);
        };
    }

    /** Returns whether the guest seems not to work, even if its server and the cluster do. */
    static boolean isGuestStalled(Present state, ClusterView view) {
        return HealthRestarts.isFailing(state.vm())
                || PairDisks.hungDiskInUse(state, view).isPresent();
    }

    private static VmCondition fromProtection(Present state, ClusterView view) {
        if (isGuestStalled(state, view)) {
            return POSSIBLY_DOWN;
        }
        return switch (VmExplanation.protection(state, view)) {
            case PROTECTED -> PROTECTED;
            case SYNCING -> SYNCING;
            case DEGRADED, UNPROTECTED -> UNPROTECTED;
        };
    }

    /**
     * Returns whether the VM is known to be running. This relies on the declaration order: the VM
     * runs in {@link #UNPROTECTED} and all later conditions.
     */
    public boolean isUp() {
        return compareTo(UNPROTECTED) >= 0;
    }

    /** Returns whether the VM should run but is not known to be running. */
    public boolean isDown() {
        return shouldBeRunning() && !isUp();
    }

    public boolean shouldBeRunning() {
        return this != OFF && this != STOPPING;
    }
}
