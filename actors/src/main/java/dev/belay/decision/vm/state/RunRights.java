package dev.belay.decision.vm.state;

import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Syncing;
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
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.util.Optional;

/** Small questions about rights to run: whose a VM is, and what a message says of one. */
public final class RunRights {
    private RunRights() {}

    /** The right under which something of the VM runs, or may run, if there is one. */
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

    /** The second of a pair, or the mirror: it follows the one that {@link #current} names. */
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

    /** Whether this instance or mirror belongs to a running VM, and is not being ended. */
    public static boolean isInService(Present state, RunRight replica) {
        var expected = Optional.of(replica);
        return !(state instanceof Stopping || state instanceof FailingOver)
                && (current(state).equals(expected) || secondary(state).equals(expected));
    }

    public static boolean isHeldBy(RunRight runRight, ServerName server, Incarnation incarnation) {
        return runRight.server().equals(server) && runRight.incarnation().equals(incarnation);
    }

    /** A proof covers the incarnation that it names and every older one of that server. */
    public static boolean proofCovers(VmInput.FenceProved fenceProved, RunRight runRight) {
        return fenceProved.server().equals(runRight.server())
                && !runRight.incarnation().isAfter(fenceProved.incarnation());
    }

    /** Whether nothing of the VM is known to run: no right is out, or its server is lost. */
    public static boolean isDownOrFailingOver(Present state) {
        return current(state).isEmpty() || state instanceof VmState.FailingOver;
    }

    /**
     * A lease that is over proves nothing about one of two in lockstep: it lives by the other one,
     * too, until it is alone or that one has ended (safety.md 14).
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
     * Whether the input proves that nothing of the replica runs, even if it could live by another
     * one's word.
     */
    public static boolean provesTermination(VmInput input, RunRight runRight) {
        return switch (input) {
            case VmInput.ReplicaGone(var terminated, _, _) -> terminated.equals(runRight);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(runRight);
            // What starts there ends what is older first.
            case VmInput.ReplicaStarted(var newer, _, _) ->
                    isHeldBy(runRight, newer.server(), newer.incarnation())
                            && newer.epoch().isAfter(runRight.epoch());
            case VmInput.FenceProved fenceProved ->
                    proofCovers(fenceProved, runRight) && fenceProved.proof().kind() != FencingProof.Kind.LEASE;
            default -> false;
        };
    }

    /**
     * Whether the input proves the end of a replica that cannot live by another one's word. For
     * such a one the loss of its server is proof enough.
     */
    public static boolean isTerminatedOrLost(VmInput input, RunRight runRight) {
        return provesTermination(input, runRight) || isServerLost(input, runRight);
    }
}
