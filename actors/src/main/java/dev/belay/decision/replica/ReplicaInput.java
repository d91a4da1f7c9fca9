package dev.belay.decision.replica;

import dev.belay.decision.RefusalReason;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.VmInput.Cause;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import java.util.List;
import java.util.Optional;

/**
 * An input to the state machine of a replica (one VM's process on one server): either a local event
 * or a command from the VM's supervisor.
 */
public sealed interface ReplicaInput {
    ReplicaId replicaId();

    record CommandReceived(VmAction.ReplicaCommand command) implements ReplicaInput {
        @Override
        public ReplicaId replicaId() {
            return command.replicaId();
        }
    }

    /** The hypervisor found an existing replica when the node process started. */
    record Discovered(
            ReplicaId replicaId, boolean running, String detail, ReplicaState.PairRole role)
            implements ReplicaInput {
        public Discovered(ReplicaId replicaId, boolean running, String detail) {
            this(replicaId, running, detail, new ReplicaState.Alone());
        }
    }

    /** The replica has started, and the guest's CPUs are running. */
    record Started(ReplicaId replicaId, long durationMs, String detail) implements ReplicaInput {}

    /** The secondary is listening at {@code address} for its primary. */
    record SecondaryPrepared(ReplicaId replicaId, ReplicaId primary, PairAddress address)
            implements ReplicaInput {}

    /** The local secondary is in sync with its primary, and its disks are complete. */
    record SecondaryInSync(ReplicaId replicaId, ReplicaId primary) implements ReplicaInput {}

    record SyncProgressed(ReplicaId replicaId, ReplicaId secondary, SyncStage stage, int percent)
            implements ReplicaInput {}

    /** The primary has finished syncing its secondary. */
    record SyncCompleted(ReplicaId replicaId, ReplicaId secondary, List<Timing> timings)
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
    record SyncFailed(
            ReplicaId replicaId,
            ReplicaId secondary,
            String reason,
            boolean rolledBack,
            RefusalReason.Kind kind)
            implements ReplicaInput {
        public SyncFailed(
                ReplicaId replicaId, ReplicaId secondary, String reason, boolean rolledBack) {
            this(replicaId, secondary, reason, rolledBack, RefusalReason.Kind.OTHER);
        }
    }

    record ConversionStepEnded(VmAction.ConversionCommand step, VmInput.ConversionReport report)
            implements ReplicaInput {
        @Override
        public ReplicaId replicaId() {
            return step.replicaId();
        }
    }

    /**
     * The replica has left its pair and now runs standalone.
     *
     * @param loser the former peer, which must not continue
     */
    record WentSolo(ReplicaId replicaId, ReplicaId loser, List<Timing> timings)
            implements ReplicaInput {
        public WentSolo {
            timings = List.copyOf(timings);
        }
    }

    record GoSoloFailed(ReplicaId replicaId, ReplicaId loser, String reason)
            implements ReplicaInput {}

    /** The guest has switched from its outdated local disks to the mirror's disks. */
    record DisksBorrowed(ReplicaId replicaId, ReplicaId mirror) implements ReplicaInput {}

    /** The guest could not switch to the mirror's disks. */
    record DiskBorrowingFailed(ReplicaId replicaId, ReplicaId mirror, String reason)
            implements ReplicaInput {}

    /** A finding about the replica's disk copy, which matters even after the replica has ended. */
    record CopyReported(ReplicaId replicaId, VmInput.CopyReport report) implements ReplicaInput {}

    /** The replica started successfully, but has exited since. */
    record StartedAndExited(ReplicaId replicaId, String detail) implements ReplicaInput {}

    /**
     * The start failed or timed out, and may have left processes running.
     *
     * @param neverRan whether it is certain that the guest's CPUs never ran and never will
     */
    record StartFailed(ReplicaId replicaId, String reason, boolean retryElsewhere, boolean neverRan)
            implements ReplicaInput {}

    /**
     * The hypervisor has terminated all of the VM's processes up to and including the epoch of
     * {@code replicaId}.
     *
     * @param killReason a message for users, present if the guest ignored a shutdown request and
     *     was killed
     */
    record StopCompleted(ReplicaId replicaId, Optional<String> killReason) implements ReplicaInput {
        public StopCompleted(ReplicaId replicaId) {
            this(replicaId, Optional.empty());
        }
    }

    /** The stop failed, so a process of this or an earlier epoch may still be running. */
    record StopFailed(ReplicaId replicaId, String reason) implements ReplicaInput {}

    record Exited(ReplicaId replicaId, Cause cause, String detail) implements ReplicaInput {}

    /**
     * The replica is still alive but has a problem, such as a guest panic, a failed disk or a lost
     * peer.
     */
    record ProblemDetected(ReplicaId replicaId, VmInput report) implements ReplicaInput {}
}
