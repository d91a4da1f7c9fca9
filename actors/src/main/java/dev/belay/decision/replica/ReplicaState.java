package dev.belay.decision.replica;

import dev.belay.decision.VmAction.StopReplica;
import dev.belay.decision.VmInput;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import java.util.Optional;

/**
 * One VM on one server.
 *
 * @param epochFloor no right with an epoch up to this one is begun here any more; on disk
 * @param phase where the newest right stands here
 */
public record ReplicaState(VmName vm, Epoch epochFloor, Phase phase) {
    /** When the node's process comes up, before the hypervisor said what it found. */
    public static ReplicaState of(VmName vm, Epoch epochFloor) {
        return new ReplicaState(vm, epochFloor, new Absent());
    }

    ReplicaState withPhase(Phase next) {
        return new ReplicaState(vm, epochFloor, next);
    }

    ReplicaState withEpochFloorAtLeast(Epoch epoch) {
        return epoch.isAfter(epochFloor) ? new ReplicaState(vm, epoch, phase) : this;
    }

    public boolean isRunning(RunRight runRight) {
        return phase() instanceof Running running && running.runRight().equals(runRight);
    }

    /** One of two that listens to the other: it runs, and no raise of it is in hand. */
    public Optional<ActivePair> activePair() {
        return phase() instanceof Running running
                        && !(running.role() instanceof Syncing syncing && syncing.inProgress())
                ? ReplicaPairing.peerOf(running.role())
                        .map(peer ->
                                new ActivePair(
                                        running.runRight(), peer, !(running.role() instanceof Secondary)))
                : Optional.empty();
    }

    /**
     * @param isPrimary the one that is heard; the other one does not know from when on they run in
     *     lockstep until it hears from it
     */
    public record ActivePair(RunRight local, RunRight peer, boolean isPrimary) {}

    public sealed interface Phase {}

    /** Nothing of the VM is known here. */
    public record Absent() implements Phase {}

    /** The hypervisor starts it. {@code pendingStop}: a stop that came meanwhile. */
    public record Starting(RunRight runRight, Optional<StopReplica> pendingStop) implements Phase {}

    /**
     * @param problem told again whenever the entity asks
     */
    public record Running(RunRight runRight, String detail, Optional<VmInput> problem, PairRole role)
            implements Phase {
        public Running(RunRight runRight, String detail, Optional<VmInput> problem) {
            this(runRight, detail, problem, new Alone());
        }

        Running with(PairRole next) {
            return new Running(runRight, detail, problem, next);
        }

        Running with(Optional<VmInput> newProblem) {
            return new Running(runRight, detail, newProblem, role);
        }
    }

    /** What a replica that runs is to one on another server. */
    public sealed interface PairRole {}

    public record Alone() implements PairRole {}

    /**
     * Brings its secondary into lockstep. Not {@code inProgress}: it was found so when the process came
     * up, and how far it is the hypervisor knows.
     */
    public record Syncing(RunRight secondary, boolean inProgress) implements PairRole {}

    /** Runs in lockstep, and is the one that is heard. */
    public record Primary(RunRight secondary) implements PairRole {}

    /**
     * Waits for its primary, or runs in lockstep with it; never heard.
     *
     * @param address where it waits; empty when the process came up since
     */
    public record Secondary(RunRight primary, Optional<PairAddress> address) implements PairRole {}

    /**
     * The pair is over and this one goes on alone. Not {@code inProgress}: it could not yet, and the
     * next order tries again.
     */
    public record GoingSolo(RunRight loser, int attempts, boolean inProgress) implements PairRole {}

    /**
     * Runs over the disks that the other one keeps for it.
     *
     * @param attempts in vain; 0: it does
     * @param inProgress it is being brought there; otherwise the next order tries again
     */
    public record Borrowing(RunRight mirror, int attempts, boolean inProgress) implements PairRole {}

    /**
     * Its guest goes to the server that lends it disks.
     *
     * @param sent that one has all of it, and here it never goes on
     */
    public record MigratingToLender(RunRight lender, boolean sent) implements PairRole {}

    /** The hypervisor ends it; not {@code inProgress}: it could not, and the next order tries again. */
    public record Stopping(RunRight runRight, boolean kill, boolean inProgress) implements Phase {}

    /**
     * A start failed and may have left something running: that is ended first, then {@code report} is
     * told (safety.md 6). Not {@code inProgress}: it could not be, and the next order tries again.
     */
    public record CleaningUp(RunRight runRight, VmInput.ReplicaStartFailed report, boolean inProgress)
            implements Phase {}

    /** {@code report}: how it ended, told again whenever the entity asks. */
    public record Terminated(RunRight runRight, VmInput report) implements Phase {}
}
