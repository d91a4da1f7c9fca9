package dev.belay.decision.replica;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;

/**
 * A side effect of a replica's state machine. A replica is one VM's process on one server, and each
 * new replica has a higher number, its epoch. Most commands go to the hypervisor, which replies
 * with a {@link ReplicaInput}. Reports go to the VM's entity (the cluster-wide actor that manages
 * the VM).
 */
public sealed interface ReplicaCommand {
    /**
     * Durably records that only replicas with an epoch above {@code epochFloor} may start on this
     * server. The write completes before any later command runs.
     */
    record PersistEpochFloor(Epoch epochFloor) implements ReplicaCommand {}

    /**
     * Starts the replica. The reply is {@code Started}, {@code StartedAndExited} or {@code
     * StartFailed}.
     */
    record Launch(ReplicaId replicaId, VmSpec spec, DiskHistory diskHistory)
            implements ReplicaCommand {}

    /** Prepares a secondary. The reply is {@code SecondaryPrepared} or {@code StartFailed}. */
    record Prepare(
            ReplicaId replicaId,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec spec,
            DiskHistory diskHistory)
            implements ReplicaCommand {}

    /**
     * Waits until the secondary is in sync. The only possible reply is {@code SecondaryInSync}.
     *
     * @param needsHeartbeat false while the primary still exchanges heartbeats with another mirror
     */
    record AwaitSync(ReplicaId replicaId, ReplicaId primary, boolean needsHeartbeat)
            implements ReplicaCommand {}

    /**
     * Syncs a secondary. The replies are {@code SyncProgressed}, then {@code SyncCompleted} or
     * {@code SyncFailed}.
     */
    record Sync(ReplicaId replicaId, ReplicaId secondary, PairAddress address)
            implements ReplicaCommand {}

    /** Carries out a step of a mirror's conversion. The reply is {@code ConversionStepEnded}. */
    record Convert(VmAction.ConversionCommand step) implements ReplicaCommand {}

    /**
     * Continues without the peer, which is the {@code loser} of the failover. The reply is {@code
     * WentSolo} or {@code GoSoloFailed}.
     */
    record GoSolo(ReplicaId replicaId, ReplicaId loser) implements ReplicaCommand {}

    /**
     * Switches to the mirror's disks. The reply is {@code DisksBorrowed} or {@code
     * DiskBorrowingFailed}.
     */
    record BorrowDisks(ReplicaId replicaId, ReplicaId mirror) implements ReplicaCommand {}

    /** Inserts ISOs into the guest's CD drives, unless they are already inserted. */
    record InsertIsos(ReplicaId replicaId, List<CdromSpec> drives) implements ReplicaCommand {
        public InsertIsos {
            drives = List.copyOf(drives);
        }
    }

    record ReconnectNics(ReplicaId replicaId, List<NicSpec> nics) implements ReplicaCommand {
        public ReconnectNics {
            nics = List.copyOf(nics);
        }
    }

    /** The entity receives {@code CheckpointsHeld} once no checkpoint is in progress. */
    record HoldCheckpoints(ReplicaId replicaId) implements ReplicaCommand {}

    /** Adds devices. The entity then receives {@code DevicesPlugged}. */
    record PlugDevices(VmAction.PlugDevices request) implements ReplicaCommand {}

    /** Grows the disks. On success, the entity receives {@code DisksGrown}. */
    record GrowDisks(ReplicaId replicaId, List<DiskSpec> disks) implements ReplicaCommand {
        public GrowDisks {
            disks = List.copyOf(disks);
        }
    }

    /** Tells the hypervisor that this pair's lockstep has been committed to the journal. */
    record RecordLockstep(ReplicaId replicaId, ReplicaId peer) implements ReplicaCommand {}

    /**
     * Terminates this replica and the VM's replicas with lower epochs. The reply is {@code
     * StopCompleted} or {@code StopFailed}.
     */
    record Terminate(ReplicaId replicaId, boolean kill) implements ReplicaCommand {}

    /**
     * Checks a disk job, such as a backup, and sends {@code DiskJobFinished} to the entity unless
     * the job is running.
     */
    record CheckJob(DiskJob job) implements ReplicaCommand {}

    /** Aborts the replica's start if it is still copying a disk, because a copy may take hours. */
    record CancelCopy(ReplicaId replicaId) implements ReplicaCommand {}

    /**
     * Lets the replica run without a lease, unless it has finished syncing a peer with an epoch
     * above {@code lastEndedPeer}.
     */
    record ExemptFromLease(ReplicaId replicaId, Epoch lastEndedPeer) implements ReplicaCommand {}

    record NotifyEntity(VmInput report) implements ReplicaCommand {}
}
