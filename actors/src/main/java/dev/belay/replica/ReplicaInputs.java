package dev.belay.replica;

import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaState;
import java.util.Optional;

/**
 * Converts the hypervisor's status reports and events into inputs for the state machine of a
 * replica (a VM's process on this server).
 */
public final class ReplicaInputs {
    private ReplicaInputs() {}

    public static ReplicaInput fromStatus(ReplicaStatus status) {
        return new ReplicaInput.Discovered(
                status.runRight(),
                status.running(),
                status.detail(),
                toStateRole(status.pairRole()));
    }

    /**
     * Converts the role of a replica that was discovered after a node restart. A primary is treated
     * as still syncing to its secondary. That makes the state machine query the hypervisor for the
     * outcome of the sync.
     */
    private static ReplicaState.PairRole toStateRole(PairRole pairRole) {
        return switch (pairRole) {
            case PairRole.Alone() -> new ReplicaState.Alone();
            case PairRole.Primary(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case PairRole.Borrower(var lender) -> new ReplicaState.Borrowing(lender, 0, false);
            case PairRole.Secondary(var primary) ->
                    new ReplicaState.Secondary(primary, Optional.empty());
        };
    }

    public static ReplicaInput fromEvent(ReplicaEvent event) {
        return switch (event) {
            case ReplicaEvent.Exited(var runRight, var cause, var detail) ->
                    new ReplicaInput.Exited(runRight, cause, detail);
            case ReplicaEvent.PoweredOff(var runRight) ->
                    new ReplicaInput.ProblemDetected(
                            runRight, new VmInput.LockstepGuestPoweredOff(runRight));
            case ReplicaEvent.Panicked(var runRight) ->
                    new ReplicaInput.ProblemDetected(runRight, new VmInput.GuestPanicked(runRight));
            case ReplicaEvent.DiskFailed(var runRight, var disk, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            runRight, new VmInput.DiskFailed(runRight, disk, reason));
            case ReplicaEvent.DiskUnresponsive(var runRight, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            runRight, new VmInput.DiskStalled(runRight, reason));
            case ReplicaEvent.PeerLost(var runRight, var peer, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            runRight, new VmInput.PeerLost(runRight, peer, reason));
            case ReplicaEvent.Hung(var runRight, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            runRight, new VmInput.ReplicaHung(runRight, reason));
        };
    }
}
