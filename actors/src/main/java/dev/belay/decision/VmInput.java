package dev.belay.decision;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthVerdict;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;

/**
 * An input to a VM's entity (its event-sourced actor): a user request, a notification or a timer.
 *
 * <p>A {@link ReplicaId} identifies a replica, which is the VM's process on one server. Each new
 * replica gets a higher {@link Epoch}. Notifications include the replica ID, so that stale
 * notifications can be detected. The primary replica may be paired with a lockstep secondary or
 * with a mirror, which copies only the disks.
 */
public sealed interface VmInput {
    /** A request from a user. */
    sealed interface Request extends VmInput {}

    record Create(VmSpec spec, boolean start) implements Request {}

    /**
     * Creates a VM that inherits the mirrored disks of an earlier VM.
     *
     * @param ownerEpoch the earlier VM's latest epoch; may be empty if only one VM left disks
     *     behind
     * @param diskSource the disks to choose from, which may be stored under another VM name
     */
    record CreateWithDisks(
            VmSpec spec,
            boolean start,
            @WireName("of") Optional<Epoch> ownerEpoch,
            @WireName("left") AvailableDisks diskSource)
            implements Request {}

    /** The disks left behind by deleted VMs of this name. */
    record AvailableDisks(VmName vm, @WireName("remains") List<OrphanedDisks> orphanedDisks) {
        public AvailableDisks {
            orphanedDisks = List.copyOf(orphanedDisks);
        }
    }

    /**
     * Replaces the spec of an existing VM.
     *
     * @param baseSpec the spec that {@code spec} was derived from, used to detect concurrent
     *     changes; empty to skip that check
     */
    @WireName("Change")
    record ChangeSpec(VmSpec spec, @WireName("from") Optional<VmSpec> baseSpec) implements Request {
        public ChangeSpec(VmSpec spec) {
            this(spec, Optional.empty());
        }
    }

    /**
     * Powers off the VM, and recreates its mirrored disks from the images in {@code spec}.
     *
     * @param baseSpec the spec that {@code spec} was derived from
     */
    record Revert(VmSpec spec, @WireName("from") VmSpec baseSpec) implements Request {}

    /**
     * Restores the disks from before a {@link Revert}. The VM must be stopped, and {@code spec}
     * describes those disks.
     */
    record UndoRevert(VmSpec spec, @WireName("from") VmSpec baseSpec, OrphanedDisks disks)
            implements Request {}

    /**
     * Like {@link ChangeSpec}, but whatever needs a restart becomes pending instead of being
     * refused.
     *
     * @param baseSpec the spec that {@code spec} was derived from, with any pending change
     */
    record ChangeOrDefer(VmSpec spec, VmSpec baseSpec) implements Request {}

    /**
     * Deletes a stopped VM, and records how to create it under the new name. It must still have the
     * spec and epoch that the sender saw.
     */
    record Rename(VmName to, VmSpec baseSpec, Epoch baseEpoch, @Since(5) boolean handsOver)
            implements Request {
        public Rename(VmName to, VmSpec baseSpec, Epoch baseEpoch) {
            this(to, baseSpec, baseEpoch, false);
        }
    }

    /** Begins the rename of a deleted VM, which gives its disks to a VM with another name. */
    record HandOverDisks(VmSpec heir, OrphanedDisks disks) implements Request {}

    /** Creates the stopped VM to which another name has handed over. */
    record CompleteRename(
            VmName from, VmSpec spec, Optional<OrphanedDisks> disks, Handover handover)
            implements Request {}

    /** A {@link Start} or {@link Stop} that leaves a pending change pending. */
    record KeepHardware(Request request) implements Request {}

    record Site(SiteInput input) implements Request {}

    record Start() implements Request {}

    /** Starts a stopped VM from the ISO in this CD drive, for one boot. */
    record StartFromCd(String drive) implements Request {}

    /**
     * Starts the VM from an outdated disk copy, which the sender has found to be complete.
     *
     * @param firstEpoch the epoch in which that copy was created
     * @param baseEpoch the VM's epoch before the copy was checked
     * @param baseSpec the VM's spec before the copy was checked
     * @param acceptsAsIs whether to take the copy even if it is damaged or not outdated
     * @param damage what is known to be wrong with the copy
     */
    record StartFromOutdatedCopy(
            ServerName server,
            Epoch firstEpoch,
            Epoch baseEpoch,
            VmSpec baseSpec,
            @Since(5) boolean acceptsAsIs,
            @Since(5) Optional<String> damage)
            implements Request {
        public StartFromOutdatedCopy(
                ServerName server, Epoch firstEpoch, Epoch baseEpoch, VmSpec baseSpec) {
            this(server, firstEpoch, baseEpoch, baseSpec, false, Optional.empty());
        }
    }

    /**
     * Stops the VM.
     *
     * @param kill whether to power off without a graceful guest shutdown
     */
    record Stop(boolean kill) implements Request {}

    /** Stops the VM and starts it again, unless a {@link Stop} arrives meanwhile. */
    record Reboot(boolean kill) implements Request {}

    /** Lets the guest run on if its reboot is still pending. */
    record CancelReboot() implements Request {}

    /**
     * Deletes the VM.
     *
     * @param force whether to kill and delete a running VM
     */
    record Delete(boolean force) implements Request {}

    @WireName("Protect")
    record SetProtectionLevel(ProtectionLevel level) implements Request {}

    @WireName("Move")
    record Migrate(ServerName to) implements Request {}

    /** Promotes the VM's secondary and terminates its primary. */
    record Switchover() implements Request {}

    /** The server has reserved memory for this epoch. */
    record Reserved(ServerName server, Incarnation incarnation, Epoch epoch) implements VmInput {}

    record ReservationRefused(
            ServerName server,
            Epoch epoch,
            @WireName("why") String reason,
            @Since(5) RefusalReason.Kind kind)
            implements VmInput {
        public ReservationRefused(ServerName server, Epoch epoch, RefusalReason reason) {
            this(server, epoch, reason.text(), reason.kind());
        }

        public RefusalReason refusalReason() {
            return new RefusalReason(reason, kind);
        }
    }

    /** The guest's CPUs are running. */
    record ReplicaStarted(
            @WireName("right") ReplicaId replicaId, String detail, List<Timing> timings)
            implements VmInput {
        public ReplicaStarted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * The server could not start the replica, and none of its processes are running.
     *
     * @param neverRan true if the guest's CPUs definitely never ran, so that its disks are
     *     unchanged
     */
    record ReplicaStartFailed(
            @WireName("right") ReplicaId replicaId,
            @WireName("why") String reason,
            @WireName("elsewhere") boolean retryElsewhere,
            boolean neverRan)
            implements VmInput {}

    /** The replica will never run again: it has terminated, or can no longer be started. */
    record ReplicaGone(@WireName("right") ReplicaId replicaId, Cause cause, String detail)
            implements VmInput {}

    /**
     * The server's disk is not responding, and the guest is waiting for it. This is reported for as
     * long as the stall lasts, and only if another server has a copy.
     */
    @WireName("DiskSilent")
    record DiskStalled(@WireName("right") ReplicaId replicaId, @WireName("why") String reason)
            implements VmInput {}

    /** The replica's disks have at least these sizes. */
    record DisksGrown(@WireName("right") ReplicaId replicaId, List<DiskSpec> disks)
            implements VmInput {
        public DisksGrown {
            disks = List.copyOf(disks);
        }
    }

    /**
     * The final result of {@link VmAction.PlugDevices}.
     *
     * @param failure why the guest lacks the other devices, or empty
     */
    record DevicesPlugged(ReplicaId replicaId, long attempt, DeviceCounts present, String failure)
            implements VmInput {}

    /** The reply to {@link VmAction.HoldCheckpoints}. */
    record CheckpointsHeld(ReplicaId replicaId) implements VmInput {}

    /** The guest's kernel panicked; the replica is paused. */
    record GuestPanicked(@WireName("right") ReplicaId replicaId) implements VmInput {}

    /**
     * The guest of a lockstep primary powered itself off. Its QEMU stays paused until it is
     * terminated.
     */
    @WireName("GuestSwitchedOff")
    record LockstepGuestPoweredOff(@WireName("right") ReplicaId replicaId) implements VmInput {}

    /**
     * The guest's health as observed from the host. Only a verdict can trigger a recovery.
     *
     * @param problem a user-facing description; empty if the guest is healthy
     * @param verdict present if the problem is a failed health check
     */
    @WireName("TroubleSeen")
    record GuestHealthReported(
            @WireName("right") ReplicaId replicaId,
            @WireName("what") Optional<String> problem,
            @Since(5) Optional<HealthVerdict> verdict)
            implements VmInput {
        public GuestHealthReported(ReplicaId replicaId, Optional<GuestProblem> problem) {
            this(
                    replicaId,
                    problem.map(GuestProblem::description),
                    problem.flatMap(GuestProblem::verdict));
        }
    }

    /** The guest has passed its health check, or has begun to boot again. */
    record GuestCheckSeen(ReplicaId replicaId, boolean hasPassed) implements VmInput {}

    /** A disk failed; the replica is paused and the guest has not seen the error. */
    record DiskFailed(
            @WireName("right") ReplicaId replicaId, String disk, @WireName("why") String reason)
            implements VmInput {}

    /** A notification about a VM that runs on two servers or is syncing to a second server. */
    sealed interface PairNotification extends VmInput {}

    /**
     * Mirrored writes or checkpoints repeatedly delay the guest, although its local disk is fast.
     * This is reported for as long as it lasts.
     */
    record GuestDelayed(ReplicaId primary, ReplicaId peer) implements PairNotification {}

    /** The secondary is waiting for the primary to connect. */
    record SecondaryReady(ReplicaId secondary, @WireName("at") PairAddress address)
            implements PairNotification {}

    /** Reports the progress within one stage of the sync. */
    @WireName("RaiseAdvanced")
    record SyncAdvanced(ReplicaId primary, ReplicaId secondary, SyncStage stage, int percent)
            implements PairNotification {}

    /**
     * The primary reports that the sync is complete. From now on, it may continue alone only on the
     * entity's command, even if its node process restarts.
     */
    @WireName("PairRaised")
    record SyncCompleted(ReplicaId primary, ReplicaId secondary, List<Timing> timings)
            implements PairNotification {
        public SyncCompleted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * The secondary confirms that the sync is complete. The entity requests this confirmation only
     * after {@link SyncCompleted}. The secondary's server now treats its disk copies as complete,
     * even if the node process restarts.
     */
    @WireName("LockstepSeen")
    record SyncConfirmed(ReplicaId primary, ReplicaId secondary) implements PairNotification {}

    /** The sync failed before the pair reached lockstep, and the primary runs alone again. */
    @WireName("RaiseFailed")
    record SyncFailed(
            ReplicaId primary,
            ReplicaId secondary,
            @WireName("why") String reason,
            @Since(5) RefusalReason.Kind kind)
            implements PairNotification {
        public SyncFailed(ReplicaId primary, ReplicaId secondary, String reason) {
            this(primary, secondary, reason, RefusalReason.Kind.OTHER);
        }
    }

    /** A reply to a {@link VmAction.ConversionCommand}. */
    sealed interface ConversionReport extends PairNotification {
        Epoch conversion();
    }

    record ConversionPrepared(Epoch conversion, PairAddress address) implements ConversionReport {}

    record ConversionCompleted(Epoch conversion) implements ConversionReport {}

    record ConversionConfirmed(Epoch conversion) implements ConversionReport {}

    /** The replicas may be in any state between their old roles and the new ones. */
    record ConversionFailed(
            Epoch conversion, ReplicaId reporter, String reason, RefusalReason.Kind kind)
            implements ConversionReport {}

    /**
     * A replica (the claimant) asks to continue alone, because it lost contact with its peer or
     * their sync failed. Until the request is granted, the claimant stays paired, and its network
     * output may be blocked.
     */
    @WireName("PartnerLost")
    record PeerLost(
            ReplicaId claimant, @WireName("partner") ReplicaId peer, @WireName("why") String reason)
            implements PairNotification {}

    /** A lockstep replica's QEMU process exists, but QEMU or its disk is not responding. */
    record ReplicaHung(@WireName("right") ReplicaId replicaId, @WireName("why") String reason)
            implements PairNotification {
        public static final String DISK_STALLED =
                "its server's disk has not responded for several seconds";
    }

    /**
     * A planned switchover can proceed, because the final checkpoint has completed or timed out.
     *
     * @param userRequested true if a user requested the switchover; false if the primary's server
     *     is being evacuated
     */
    @WireName("HandOver")
    record SwitchoverReady(
            ReplicaId primary, ReplicaId secondary, @WireName("asked") boolean userRequested)
            implements PairNotification {}

    /**
     * The pair has split. The winner (the replica that was chosen to continue) now runs alone, or
     * "solo", with its network output unblocked.
     */
    @WireName("SoloDone")
    record SoloStarted(ReplicaId winner, ReplicaId loser, List<Timing> timings)
            implements PairNotification {
        public SoloStarted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * A migration has finished sending the guest's memory. The guest is paused on the primary and
     * never resumes there.
     *
     * @param diskLender the migration target: a mirror whose disks the guest was already using
     */
    @WireName("GuestSent")
    record GuestMemorySent(ReplicaId primary, @WireName("lender") ReplicaId diskLender)
            implements PairNotification {}

    /** A finding about the copies of the VM's mirrored disks (safety rules 46 to 48). */
    sealed interface CopyReport extends Request {}

    /**
     * A server has opened, closed or refused its copy, or its verdict has changed.
     *
     * @param sequence orders the reports of this replica
     */
    record CopyChecked(ReplicaId replicaId, long sequence, CopyCheck check) implements CopyReport {}

    /** The primary has refused to sync over its peer's copy, which may be the better one. */
    record CopyMustBeKept(ReplicaId primary, ReplicaId peer, String reason) implements CopyReport {}

    record CopiesCompared(ReplicaId primary, ReplicaId peer, CopyComparison result)
            implements CopyReport {}

    /** Scheduled comparisons are turned off on the VM's server. */
    record ComparisonsDisabled() implements CopyReport {}

    /** An operator vouches for the data of a VM that was started from a damaged copy. */
    record ConfirmData() implements CopyReport {}

    /**
     * Something that the operator should know about this server's copy, in full sentences.
     *
     * @param id identifies repeats of the report
     */
    record CopyIncident(long id, ServerName server, String description) implements CopyReport {}

    /** A server reports that it runs this replica, which may be obsolete. */
    record ReplicaSeen(@WireName("right") ReplicaId replicaId) implements VmInput {}

    /**
     * The cluster has declared this incarnation (generation) of the server failed, but its replicas
     * may still be running.
     */
    record ServerLost(ServerName server, Incarnation incarnation, List<Evidence> evidence)
            implements VmInput {
        public ServerLost {
            evidence = List.copyOf(evidence);
        }
    }

    /** Fencing has proved that the server runs no replica of this or an earlier incarnation. */
    record FenceProved(ServerName server, Incarnation incarnation, FencingProof proof)
            implements VmInput {}

    /**
     * The last deadline extension that {@code peer} granted has expired, by this entity's clock. An
     * extension lets the other replica of a lockstep pair keep running without a lease (safety rule
     * 14).
     *
     * @param peer a lockstep replica that has terminated
     */
    @WireName("Outlived")
    record DeadlineExtensionExpired(ReplicaId peer) implements VmInput {}

    /** The replica with this epoch failed, and the delay before the restart has elapsed. */
    @WireName("BackOffOver")
    record BackOffElapsed(Epoch epoch) implements VmInput {}

    /**
     * The VM has waited long enough for higher-priority VMs to be placed first, or for its
     * dependencies to boot.
     */
    @WireName("Insist")
    record PriorityWaitElapsed(Epoch epoch) implements VmInput {}

    /** The secondary with this epoch did not confirm the sync in time. */
    @WireName("RaiseOverdue")
    record SyncTimedOut(Epoch secondary) implements VmInput {}

    /** Postpones planned changes to the VM until this disk job has finished. */
    @WireName("HoldDisks")
    record BeginDiskJob(DiskJob job) implements Request {}

    /** Records what the servers found out about the shared disks while this replica ran. */
    record ReportSharedDisks(ReplicaId replica, SharedDiskStatus status) implements Request {}

    @WireName("DiskJobOver")
    record DiskJobFinished(DiskJob job) implements VmInput {}

    /** The replica has run long enough for its failure count to be reset. */
    @WireName("Settled")
    record Stabilized(Epoch epoch) implements VmInput {}

    /** Triggers a reevaluation, because the state of the servers may have changed. */
    record Tick() implements VmInput {}

    enum Cause {
        /** QEMU exited or was killed. */
        DIED,
        /** The watchdog killed the replica because the lease expired. */
        LEASE,
        /** The guest powered itself off, and QEMU has exited. */
        POWERED_OFF,
        /** The server stopped the replica on command. */
        STOPPED
    }

    /** The duration of a step, measured on the server that performed it. */
    record Timing(@WireName("what") String step, long tookMs) {}
}
