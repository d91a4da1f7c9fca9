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
                status.replicaId(),
                status.running(),
                status.detail(),
                toStateMachineRole(status.pairRole()));
    }

    /**
     * Converts the role of a replica that was discovered after a node restart. A primary gets the
     * role {@code Syncing}, so that the state machine asks the hypervisor whether the secondary is
     * in sync.
     */
    private static ReplicaState.PairRole toStateMachineRole(PairRole pairRole) {
        return switch (pairRole) {
            case PairRole.Alone() -> new ReplicaState.Alone();
            case PairRole.Primary(var secondary) -> new ReplicaState.Syncing(secondary, false);
            case PairRole.DiskBorrower(var diskLender) ->
                    new ReplicaState.BorrowingDisks(diskLender, 0, false);
            case PairRole.Secondary(var primary) ->
                    new ReplicaState.Secondary(primary, Optional.empty());
        };
    }

    public static ReplicaInput fromEvent(ReplicaEvent event) {
        return switch (event) {
            case ReplicaEvent.Exited(var replicaId, var cause, var detail) ->
                    new ReplicaInput.Exited(replicaId, cause, detail);
            case ReplicaEvent.PoweredOff(var replicaId) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.LockstepGuestPoweredOff(replicaId));
            case ReplicaEvent.Panicked(var replicaId) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.GuestPanicked(replicaId));
            case ReplicaEvent.DiskFailed(var replicaId, var disk, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.DiskFailed(replicaId, disk, reason));
            case ReplicaEvent.DiskUnresponsive(var replicaId, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.DiskStalled(replicaId, reason));
            case ReplicaEvent.PeerLost(var replicaId, var peer, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.PeerLost(replicaId, peer, reason));
            case ReplicaEvent.GuestDelayed(var replicaId, var peer) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.GuestDelayed(replicaId, peer));
            case ReplicaEvent.CopyReported(var replicaId, var report) ->
                    new ReplicaInput.CopyReported(replicaId, report);
            case ReplicaEvent.Hung(var replicaId, var reason) ->
                    new ReplicaInput.ProblemDetected(
                            replicaId, new VmInput.ReplicaHung(replicaId, reason));
        };
    }
}
