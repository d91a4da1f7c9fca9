package dev.belay.decision.vm.state;

import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState.Absent;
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
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.util.Optional;

/**
 * Queries about a VM's run rights. Each {@link RunRight} identifies a replica, which is the VM's
 * process on one server. These methods find the replicas in a {@link VmState}, and check what an
 * input proves about them. A fencing proof is evidence that a failed server no longer runs any VMs.
 */
public final class RunRights {
    private RunRights() {}

    /** Returns the run right of the replica that may currently be running the guest. */
    public static Optional<RunRight> current(VmState state) {
        return switch (state) {
            case Absent _, Stopped _, Waiting _, Placing _, BackingOff _ -> Optional.empty();
            case Starting s -> Optional.of(s.runRight());
            case Running s -> Optional.of(s.runRight());
            case Pairing s -> Optional.of(s.runRight());
            case Syncing s -> Optional.of(s.primary());
            case Lockstep s -> Optional.of(s.primary());
            case GoingSolo s -> Optional.of(s.winner());
            case Stopping s -> Optional.of(s.runRight());
            case FailingOver s -> Optional.of(s.lostReplica());
        };
    }

    /** Returns the run right of the VM's lockstep secondary or disk mirror. */
    public static Optional<RunRight> secondary(VmState state) {
        return switch (state) {
            case Syncing s -> Optional.of(s.secondary());
            case Lockstep s -> Optional.of(s.secondary());
            case Running s -> s.vm().mirror();
            case Stopping s -> s.vm().mirror();
            case Absent _,
                    Stopped _,
                    Waiting _,
                    Placing _,
                    Starting _,
                    Pairing _,
                    GoingSolo _,
                    FailingOver _,
                    BackingOff _ ->
                    Optional.empty();
        };
    }

    /**
     * Returns whether the replica or mirror belongs to a running VM and is not being terminated.
     */
    public static boolean isInService(Present state, RunRight replica) {
        var expected = Optional.of(replica);
        return !(state instanceof Stopping || state instanceof FailingOver)
                && (current(state).equals(expected) || secondary(state).equals(expected));
    }

    public static boolean isHeldBy(RunRight runRight, ServerName server, Incarnation incarnation) {
        return runRight.server().equals(server) && runRight.incarnation().equals(incarnation);
    }

    /**
     * Returns whether the fencing proof applies to the replica. A proof for one incarnation
     * (generation) of a server also covers all older incarnations.
     */
    public static boolean proofCovers(VmInput.FenceProved fenceProved, RunRight runRight) {
        return fenceProved.server().equals(runRight.server())
                && !runRight.incarnation().isAfter(fenceProved.incarnation());
    }

    public static boolean isDownOrFailingOver(Present state) {
        return current(state).isEmpty() || state instanceof VmState.FailingOver;
    }

    /**
     * Returns whether a replica may still be running despite the proof. Lease expiry proves nothing
     * about a lockstep replica, because its peer can keep it running without a lease. That remains
     * possible until the replica leaves lockstep or the peer terminates (safety.md 14).
     */
    public static boolean mayOutliveLease(Vm vm, FencingProof proof) {
        return proof.kind() == FencingProof.Kind.LEASE && !vm.terminatingReplicas().isEmpty();
    }

    public static boolean isServerLost(VmInput input, RunRight runRight) {
        return switch (input) {
            case VmInput.ServerLost(var server, var incarnation, _) ->
                    isHeldBy(runRight, server, incarnation);
            case VmInput.FenceProved fenceProved -> proofCovers(fenceProved, runRight);
            default -> false;
        };
    }

    /**
     * Returns whether the input proves that the replica has terminated. Lease expiry does not
     * count, because a lockstep peer can keep a replica running without a lease.
     */
    public static boolean provesTermination(VmInput input, RunRight runRight) {
        return switch (input) {
            case VmInput.ReplicaGone(var terminated, _, _) -> terminated.equals(runRight);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(runRight);
            // A server terminates a VM's older replicas before it starts a newer replica.
            case VmInput.ReplicaStarted(var newer, _, _) ->
                    isHeldBy(runRight, newer.server(), newer.incarnation())
                            && newer.epoch().isAfter(runRight.epoch());
            case VmInput.FenceProved fenceProved ->
                    proofCovers(fenceProved, runRight)
                            && fenceProved.proof().kind() != FencingProof.Kind.LEASE;
            default -> false;
        };
    }

    /**
     * Returns whether the input proves that the replica has terminated or that its server is lost.
     * This weaker check suffices if the replica has no lockstep peer to keep it running.
     */
    public static boolean isTerminatedOrLost(VmInput input, RunRight runRight) {
        return provesTermination(input, runRight) || isServerLost(input, runRight);
    }
}
