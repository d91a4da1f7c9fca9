package dev.belay.decision.replica;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Optional;

/** What one VM's replica on a server is told: orders of the entity, and what happens here. */
public sealed interface ReplicaInput {
    RunRight runRight();

    /** From the VM's entity. */
    record CommandReceived(VmAction.ReplicaCommand command) implements ReplicaInput {
        @Override
        public RunRight runRight() {
            return command.runRight();
        }
    }

    /** What the hypervisor found when the process came up. */
    record Discovered(RunRight runRight, boolean running, String detail, ReplicaState.PairRole role)
            implements ReplicaInput {
        public Discovered(RunRight runRight, boolean running, String detail) {
            this(runRight, running, detail, new ReplicaState.Alone());
        }
    }

    /**
     * The start is done and its guest's CPUs run.
     *
     * @param durationMs milliseconds
     */
    record Started(RunRight runRight, long durationMs, String detail) implements ReplicaInput {}

    /** The secondary waits for its primary at this address. */
    record SecondaryPrepared(RunRight runRight, RunRight primary, PairAddress address) implements ReplicaInput {}

    /** This server sees the secondary in lockstep with its primary, and its disks are complete. */
    record SecondaryInSync(RunRight runRight, RunRight primary) implements ReplicaInput {}

    record SyncProgressed(RunRight runRight, RunRight secondary, SyncStage stage, int percent)
            implements ReplicaInput {}

    /** Both are in lockstep. */
    record SyncCompleted(RunRight runRight, RunRight secondary, List<Timing> timings)
            implements ReplicaInput {
        public SyncCompleted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * The primary could not be raised with this secondary.
     *
     * @param rolledBack the primary is an ordinary running replica again; otherwise its guest may stand
     *     still
     */
    record SyncFailed(RunRight runRight, RunRight secondary, String reason, boolean rolledBack)
            implements ReplicaInput {}

    /** The replica has left its pair and is an ordinary running one. */
    record WentSolo(RunRight runRight, RunRight loser, List<Timing> timings) implements ReplicaInput {
        public WentSolo {
            timings = List.copyOf(timings);
        }
    }

    record GoSoloFailed(RunRight runRight, RunRight loser, String reason) implements ReplicaInput {}

    /**
     * The guest has left its server's outdated disks, and runs over those that {@code mirror}
     * keeps.
     */
    record DisksBorrowed(RunRight runRight, RunRight mirror) implements ReplicaInput {}

    record BorrowFailed(RunRight runRight, RunRight mirror, String reason) implements ReplicaInput {}

    /** The start was done, and the replica has ended since. */
    record StartedAndExited(RunRight runRight, String detail) implements ReplicaInput {}

    /**
     * The start failed or was not answered in time; something of it may run.
     *
     * @param neverRan known for sure: the guest's CPUs were never continued and never will be
     */
    record StartFailed(RunRight runRight, String reason, boolean retryElsewhere, boolean neverRan)
            implements ReplicaInput {}

    /**
     * Nothing with an epoch up to this one runs: the hypervisor has ended it all.
     *
     * @param killReason that a guest which was asked to switch itself off had not, for people
     */
    record StopCompleted(RunRight runRight, Optional<String> killReason) implements ReplicaInput {
        public StopCompleted(RunRight runRight) {
            this(runRight, Optional.empty());
        }
    }

    /** It could not be ended: something with an epoch up to this one may still run. */
    record StopFailed(RunRight runRight, String reason) implements ReplicaInput {}

    /** The replica's process is gone. */
    record Exited(RunRight runRight, Cause cause, String detail) implements ReplicaInput {}

    /**
     * The replica lives, and something is wrong: the guest panicked, a disk failed, its partner is
     * gone.
     */
    record ProblemDetected(RunRight runRight, VmInput report) implements ReplicaInput {}
}
