package dev.belay.decision;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;

/**
 * A side effect requested by a VM's entity (its event-sourced actor). Every action must be
 * idempotent, because it is resent until its reply arrives as a {@link VmInput}.
 *
 * <p>A replica is the VM's process on one server. Each new replica gets the next {@link Epoch}. The
 * primary replica may be paired with a lockstep secondary (a live copy of the guest) or a mirror (a
 * copy of only the disks).
 */
public sealed interface VmAction {
    /** Asks the server's entity to reserve memory for the replica with this epoch. */
    record Reserve(ServerName server, Epoch epoch, int memoryMiB) implements VmAction {}

    /**
     * Releases the VM's reservations on the server, up to and including the given epoch. The sender
     * guarantees that no replica with such an epoch runs there.
     */
    record Release(ServerName server, Epoch upTo) implements VmAction {}

    /**
     * Asks the server's entity whether this incarnation (generation of the server) is still valid.
     */
    record CheckIncarnation(ServerName server, Incarnation incarnation) implements VmAction {}

    /** A command for the server that hosts the replica. */
    sealed interface ReplicaCommand extends VmAction {
        ReplicaId replicaId();
    }

    /** A status query. The server inspects the replica before it replies. */
    sealed interface ReplicaQuery extends ReplicaCommand {}

    record StartReplica(
            @WireName("right") ReplicaId replicaId,
            VmSpec spec,
            @WireName("past") DiskHistory diskHistory)
            implements ReplicaCommand {}

    /** Terminates this replica and all older replicas of the VM. */
    record StopReplica(@WireName("right") ReplicaId replicaId, boolean kill)
            implements ReplicaCommand {}

    /**
     * Asks whether the replica is still running.
     *
     * @param level the VM's current protection level, which is unused but part of the wire format
     */
    record CheckRunning(@WireName("right") ReplicaId replicaId, ProtectionLevel level)
            implements ReplicaQuery {}

    /**
     * Works like {@link CheckRunning}, and also exempts the replica from its server's lease,
     * because no other server has up-to-date disks (safety rule 34).
     *
     * @param lastEndedPeer no peer up to this epoch can become a second copy. A server that has
     *     finished syncing a later peer ignores the exemption.
     */
    record CheckRunningAsOnlyCopy(ReplicaId replicaId, ProtectionLevel level, Epoch lastEndedPeer)
            implements ReplicaQuery {}

    /**
     * Asks whether the guest still has a problem. The reply is {@link VmInput.GuestHealthReported}.
     */
    record CheckGuestHealth(@WireName("right") ReplicaId replicaId) implements ReplicaQuery {}

    /**
     * Asks whether a disk job, such as a backup, is still running. If it is not, the reply is
     * {@link VmInput.DiskJobFinished}.
     */
    record CheckDiskJob(DiskJob job) implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return job.replica();
        }
    }

    /**
     * Asks whether the replica is still running, and notifies its server that the journal now
     * records the pair as being in lockstep. From then on, the peer can permit the replica to keep
     * running even if the lease of the replica's server expires (safety rule 14).
     */
    record CheckRunningInLockstep(
            @WireName("right") ReplicaId replicaId, @WireName("partner") ReplicaId peer)
            implements ReplicaQuery {}

    /**
     * Starts the secondary, which then waits for the primary. The reply is {@link
     * VmInput.SecondaryReady}.
     */
    record PrepareSecondary(
            ReplicaId secondary,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec spec,
            @WireName("past") DiskHistory diskHistory)
            implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return secondary;
        }
    }

    /**
     * Asks the secondary to confirm the sync after the primary has reported completion. The reply
     * is {@link VmInput.SyncConfirmed}, sent as soon as the secondary is in sync.
     */
    record AwaitSync(ReplicaId secondary, ReplicaId primary) implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return secondary;
        }
    }

    /**
     * Instructs the primary to sync to the secondary. The reply is {@link VmInput.SyncCompleted} or
     * {@link VmInput.SyncFailed}.
     */
    record StartSync(ReplicaId primary, ReplicaId secondary, @WireName("at") PairAddress address)
            implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return primary;
        }
    }

    /** A step of a mirror's conversion. A server ignores it once it has seen a later conversion. */
    sealed interface ConversionCommand extends ReplicaCommand {
        Epoch conversion();
    }

    /**
     * Prepares a mirror for its next role. The reply is {@link VmInput.ConversionPrepared} or
     * {@link VmInput.ConversionFailed}.
     */
    record PrepareConversion(
            ReplicaId replicaId,
            ReplicaId primary,
            Epoch conversion,
            PairPurpose purpose,
            VmSpec spec)
            implements ConversionCommand {}

    /**
     * Instructs the primary to do its part. The reply is {@link VmInput.ConversionCompleted} or
     * {@link VmInput.ConversionFailed}.
     */
    record StartConversion(
            ReplicaId replicaId, ReplicaId peer, Epoch conversion, PairAddress address)
            implements ConversionCommand {
        /** Returns whether the disks are copied to a peer that will replace the current mirror. */
        public boolean copiesToNewMirror() {
            return conversion.equals(peer.epoch());
        }
    }

    /**
     * Tells the mirror that the primary has done its part. The reply is {@link
     * VmInput.ConversionConfirmed}, or {@link VmInput.SyncConfirmed} from a new mirror.
     */
    record ConfirmConversion(ReplicaId replicaId, ReplicaId primary, Epoch conversion)
            implements ConversionCommand {}

    /**
     * Instructs one replica of a pair (the winner) to continue without its peer (the loser). The
     * reply is {@link VmInput.SoloStarted}.
     */
    record GoSolo(ReplicaId winner, ReplicaId loser) implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return winner;
        }
    }

    /**
     * Instructs the primary to continue on its mirror's disks, because its local disks are
     * outdated.
     */
    record BorrowDisks(ReplicaId primary, @WireName("holder") ReplicaId mirror)
            implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return primary;
        }
    }

    /**
     * Inserts these ISOs into the guest's CD drives. The sender must ensure that the guest runs on
     * only one server. There is no reply.
     */
    record SetIsos(@WireName("right") ReplicaId replicaId, List<CdromSpec> drives)
            implements ReplicaCommand {
        public SetIsos {
            drives = List.copyOf(drives);
        }
    }

    /** Connects the guest's NICs to these bridges and VLANs. There is no reply. */
    record ReconnectNics(ReplicaId replicaId, List<NicSpec> nics) implements ReplicaCommand {
        public ReconnectNics {
            nics = List.copyOf(nics);
        }
    }

    /**
     * Instructs a primary of Belay 0.3.0 to take a checkpoint before a planned handover, so that
     * the secondary has the latest state. The reply is {@link VmInput.SwitchoverReady}, even if the
     * checkpoint fails.
     */
    record ForceCheckpoint(
            ReplicaId primary, ReplicaId secondary, @WireName("asked") boolean userRequested)
            implements ReplicaCommand {
        @Override
        public ReplicaId replicaId() {
            return primary;
        }
    }

    /**
     * Enlarges the replica's disks. The sender must ensure that the disks are not being replicated
     * to a second server. The reply is {@link VmInput.DisksGrown}.
     */
    record GrowDisks(@WireName("right") ReplicaId replicaId, List<DiskSpec> disks)
            implements ReplicaCommand {
        public GrowDisks {
            disks = List.copyOf(disks);
        }
    }

    /**
     * Asks a lockstep primary to finish its checkpoint, and to start no other for a moment. Only
     * {@link VmInput.CheckpointsHeld} is a reply.
     */
    record HoldCheckpoints(ReplicaId replicaId) implements ReplicaCommand {}

    /**
     * Gives the guest the devices of {@code spec} beyond {@code before}. The replica must have no
     * peer. Each attempt has one result, {@link VmInput.DevicesPlugged}, however often it is sent.
     */
    record PlugDevices(ReplicaId replicaId, long attempt, DeviceCounts before, VmSpec spec)
            implements ReplicaCommand {}

    /**
     * Schedules {@link VmInput.SwitchoverReady} as a fallback, in case the primary's server does
     * not send that input in time.
     */
    record ScheduleHandOver(
            Duration timeout, ReplicaId primary, ReplicaId secondary, boolean userRequested)
            implements VmAction {}

    /** Schedules {@link VmInput.BackOffElapsed}. */
    record ScheduleBackOffEnd(Duration delay, Epoch epoch) implements VmAction {}

    /**
     * Schedules {@link VmInput.DeadlineExtensionExpired}. Before {@code peer} terminated, it may
     * have extended the deadline until which the other replica may run without a lease. The timer
     * outlasts any such extension: it starts now, and covers both the longest lease and the grace
     * period for a node restart.
     */
    record ScheduleDeadlineExtensionExpiry(ReplicaId peer) implements VmAction {}

    /**
     * Schedules {@link VmInput.PriorityWaitElapsed}, which ends the wait for VMs of higher
     * priority.
     */
    record SchedulePriorityTimeout(Duration timeout, Epoch epoch) implements VmAction {}

    /** Schedules {@link VmInput.SyncTimedOut}. */
    record ScheduleSyncTimeout(Duration timeout, Epoch secondary) implements VmAction {}

    /** Schedules {@link VmInput.Stabilized}. */
    record ScheduleFailureCountReset(Duration delay, Epoch epoch) implements VmAction {}
}
