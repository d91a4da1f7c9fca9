package dev.belay.decision.vm.state;

import dev.belay.decision.Proof;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Copying;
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
public final class Rights {
    private Rights() {}

    /** The right under which something of the VM runs, or may run, if there is one. */
    public static Optional<RunRight> right(VmState state) {
        return switch (state) {
            case Absent _, Stopped _, Waiting _, Placing _, BackingOff _ -> Optional.empty();
            case Starting s -> Optional.of(s.right());
            case Running s -> Optional.of(s.right());
            case Pairing s -> Optional.of(s.right());
            case Copying s -> Optional.of(s.primary());
            case Lockstep s -> Optional.of(s.primary());
            case GoingSolo s -> Optional.of(s.winner());
            case Stopping s -> Optional.of(s.right());
            case FailingOver s -> Optional.of(s.lost());
        };
    }

    /** The second of a pair, or the mirror: it follows the one that {@link #right} names. */
    public static Optional<RunRight> secondary(VmState state) {
        return switch (state) {
            case Copying s -> Optional.of(s.secondary());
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
    public static boolean isInService(Present state, RunRight copy) {
        var wanted = Optional.of(copy);
        return !(state instanceof Stopping || state instanceof FailingOver)
                && (right(state).equals(wanted) || secondary(state).equals(wanted));
    }

    public static boolean isAt(RunRight right, ServerName server, Incarnation incarnation) {
        return right.server().equals(server) && right.incarnation().equals(incarnation);
    }

    /** A proof covers the incarnation that it names and every older one of that server. */
    public static boolean proves(VmInput.FenceProved proved, RunRight right) {
        return proved.server().equals(right.server())
                && !right.incarnation().isAfter(proved.incarnation());
    }

    /** Whether nothing of the VM is known to run: no right is out, or its server is lost. */
    public static boolean isNotKnownToRun(Present s) {
        return right(s).isEmpty() || s instanceof VmState.FailingOver;
    }

    /**
     * A lease that is over proves nothing about one of two in lockstep: it lives by the other one,
     * too, until it is alone or that one has ended (safety.md 14).
     */
    public static boolean mayLiveOn(Vm vm, Proof proof) {
        return proof.kind() == Proof.Kind.LEASE && !vm.ending().isEmpty();
    }

    public static boolean isLost(VmInput input, RunRight right) {
        return switch (input) {
            case VmInput.ServerLost(var server, var incarnation, _) ->
                    isAt(right, server, incarnation);
            case VmInput.FenceProved proved -> proves(proved, right);
            default -> false;
        };
    }

    /**
     * Whether the input proves that nothing of the replica runs, even if it could live by another
     * one's word.
     */
    public static boolean isProvedEnded(VmInput input, RunRight right) {
        return switch (input) {
            case VmInput.ReplicaGone(var gone, _, _) -> gone.equals(right);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(right);
            // What starts there ends what is older first.
            case VmInput.ReplicaStarted(var newer, _, _) ->
                    isAt(right, newer.server(), newer.incarnation())
                            && newer.epoch().isAfter(right.epoch());
            case VmInput.FenceProved proved ->
                    proves(proved, right) && proved.proof().kind() != Proof.Kind.LEASE;
            default -> false;
        };
    }

    /**
     * Whether the input proves the end of a replica that cannot live by another one's word. For
     * such a one the loss of its server is proof enough.
     */
    public static boolean isEndedOrLost(VmInput input, RunRight right) {
        return isProvedEnded(input, right) || isLost(input, right);
    }
}
