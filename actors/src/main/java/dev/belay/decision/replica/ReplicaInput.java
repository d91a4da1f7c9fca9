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

/**
 * An input to a replica's state machine. A replica is one VM's process on one server, and is
 * identified by a {@link RunRight}. An input is either a local event or a command from the VM's
 * entity (the cluster-wide actor that manages the VM).
 */
public sealed interface ReplicaInput {
    RunRight runRight();

    record CommandReceived(VmAction.ReplicaCommand command) implements ReplicaInput {
        @Override
        public RunRight runRight() {
            return command.runRight();
        }
    }

    /** The hypervisor found an existing replica when the node process started. */
    record Discovered(RunRight runRight, boolean running, String detail, ReplicaState.PairRole role)
            implements ReplicaInput {
        public Discovered(RunRight runRight, boolean running, String detail) {
            this(runRight, running, detail, new ReplicaState.Alone());
        }
    }

    /** The replica has started, and the guest's CPUs are running. */
    record Started(RunRight runRight, long durationMs, String detail) implements ReplicaInput {}

    /** The secondary waits for its primary at this address. */
    record SecondaryPrepared(RunRight runRight, RunRight primary, PairAddress address)
            implements ReplicaInput {}

    /** The local secondary is in sync with its primary, and its disks are complete. */
    record SecondaryInSync(RunRight runRight, RunRight primary) implements ReplicaInput {}

    record SyncProgressed(RunRight runRight, RunRight secondary, SyncStage stage, int percent)
            implements ReplicaInput {}

    /** The primary has finished syncing its secondary. */
    record SyncCompleted(RunRight runRight, RunRight secondary, List<Timing> timings)
            implements ReplicaInput {
        public SyncCompleted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * The sync to this secondary failed.
     *
     * @param rolledBack whether the primary runs as a standalone replica again. If not, the guest
     *     may be paused.
     */
    record SyncFailed(RunRight runRight, RunRight secondary, String reason, boolean rolledBack)
            implements ReplicaInput {}

    /** The replica now runs standalone, without its former peer (the loser). */
    record WentSolo(RunRight runRight, RunRight loser, List<Timing> timings)
            implements ReplicaInput {
        public WentSolo {
            timings = List.copyOf(timings);
        }
    }

    record GoSoloFailed(RunRight runRight, RunRight loser, String reason) implements ReplicaInput {}

    /** The guest has switched from its outdated local disks to the mirror's disks. */
    record DisksBorrowed(RunRight runRight, RunRight mirror) implements ReplicaInput {}

    record BorrowFailed(RunRight runRight, RunRight mirror, String reason)
            implements ReplicaInput {}

    /** The replica started successfully, but has exited since. */
    record StartedAndExited(RunRight runRight, String detail) implements ReplicaInput {}

    /**
     * The start failed or timed out, and may have left processes running.
     *
     * @param neverRan whether it is certain that the guest's CPUs never ran and never will
     */
    record StartFailed(RunRight runRight, String reason, boolean retryElsewhere, boolean neverRan)
            implements ReplicaInput {}

    /**
     * The hypervisor has terminated all of the VM's processes up to and including this epoch.
     *
     * @param killReason a message for users, present if the guest ignored a shutdown request and
     *     was killed
     */
    record StopCompleted(RunRight runRight, Optional<String> killReason) implements ReplicaInput {
        public StopCompleted(RunRight runRight) {
            this(runRight, Optional.empty());
        }
    }

    /** The stop failed, so a process of this or an earlier epoch may still be running. */
    record StopFailed(RunRight runRight, String reason) implements ReplicaInput {}

    /** The replica's process has exited. */
    record Exited(RunRight runRight, Cause cause, String detail) implements ReplicaInput {}

    /**
     * The replica is still alive but has a problem, such as a guest panic, a failed disk or a lost
     * peer.
     */
    record ProblemDetected(RunRight runRight, VmInput report) implements ReplicaInput {}
}
