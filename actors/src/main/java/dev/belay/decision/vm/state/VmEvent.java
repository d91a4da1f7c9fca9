package dev.belay.decision.vm.state;

import dev.belay.decision.CopyCheck;
import dev.belay.decision.CopyComparison;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.FencingProof;
import dev.belay.decision.Handover;
import dev.belay.decision.MirrorStep;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.Replication;
import dev.belay.decision.SharedDiskStatus;
import dev.belay.decision.SyncStage;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.GuardedEvent;
import dev.belay.model.JournalEvent;
import dev.belay.model.JournalGuard;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.HealthVerdict;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The events of a VM's event-sourced entity. A {@link ReplicaId} identifies a replica, which is the
 * VM's process on one server. The primary replica may be paired with a lockstep secondary (a live
 * copy of the guest) or a mirror (a copy of only the disks). When a pair splits, the winner
 * continues alone ("solo") and the loser is terminated.
 */
public sealed interface VmEvent extends JournalEvent {
    record VmCreated(Instant at, VmSpec spec, DesiredState desired) implements VmEvent {}

    /**
     * The newly created VM took over the mirrored disks of an earlier VM.
     *
     * @param from the earlier VM's name, if it differs
     */
    record DisksInherited(
            Instant at, @WireName("remains") OrphanedDisks orphanedDisks, Optional<VmName> from)
            implements VmEvent {}

    /**
     * The VM's spec was replaced. A running guest sees only the changes that can be applied live.
     */
    record SpecChanged(Instant at, VmSpec spec) implements VmEvent {}

    /** The VM gets this spec at its next requested start. An empty one ends the pending change. */
    record ChangeDeferred(Instant at, Optional<VmSpec> spec) implements VmEvent {}

    /** The stop or start that was just requested does not apply the pending change. */
    record PendingChangeHeld(Instant at) implements VmEvent {}

    /** The running guest's NICs move to other bridges or VLANs. */
    record NicsReconnected(Instant at, List<NicSpec> nics) implements VmEvent {
        public NicsReconnected {
            nics = List.copyOf(nics);
        }
    }

    /**
     * The VM is about to be deleted, and created again with this spec.
     *
     * @param disks the mirrored disks that the new VM inherits, if they hold data
     */
    record VmRenamed(
            Instant at,
            VmSpec spec,
            Optional<OrphanedDisks> disks,
            @Since(5) Optional<Handover> handover)
            implements VmEvent {
        public VmRenamed(Instant at, VmSpec spec, Optional<OrphanedDisks> disks) {
            this(at, spec, disks, Optional.empty());
        }
    }

    /** A VM that was just created has taken what a {@link VmRenamed} handed over. */
    record RenameCompleted(
            Instant at, VmName from, Optional<OrphanedDisks> disks, Handover handover)
            implements VmEvent {}

    @WireName("DesireChanged")
    record DesiredStateChanged(Instant at, DesiredState desired, boolean deleting)
            implements VmEvent {}

    /** The requested stop is part of a reboot. The next {@link DesiredStateChanged} ends that. */
    record RebootRequested(Instant at) implements VmEvent {}

    /** A migration to the given server was requested. An empty target withdraws the request. */
    @WireName("MoveAsked")
    record MigrationRequested(Instant at, Optional<ServerName> to) implements VmEvent {}

    /** The user asked to power off the VM and roll its disks back to the images in {@code spec}. */
    record RevertRequested(Instant at, VmSpec spec, boolean start) implements VmEvent {}

    /** The requested revert has taken effect: the next start creates the disks from images. */
    record VmReverted(Instant at) implements VmEvent {}

    /** The VM's role at this site, or something else about its replication, has changed. */
    record ReplicationChanged(Instant at, Replication replication) implements VmEvent {}

    /**
     * An operator made this server's outdated copy the VM's only copy (safety rule 35).
     *
     * @param firstEpoch the epoch in which that copy was created
     * @param acceptsAsIs whether the server must use the copy even if it is damaged
     * @param damage what is known to be wrong with the copy
     */
    record OutdatedCopyChosen(
            Instant at,
            ServerName server,
            Epoch firstEpoch,
            @Since(5) boolean acceptsAsIs,
            @Since(5) Optional<String> damage)
            implements VmEvent {
        public OutdatedCopyChosen(Instant at, ServerName server, Epoch firstEpoch) {
            this(at, server, firstEpoch, false, Optional.empty());
        }
    }

    /** A server has judged its copy of the disks (safety rule 46). */
    record CopyChecked(Instant at, ReplicaId replicaId, long sequence, CopyCheck check)
            implements VmEvent {}

    /** The next sync to this server sets its copy aside first (safety rule 47). */
    record CopyKept(Instant at, ServerName server) implements VmEvent {}

    /** The guest has shut down with its mirror in sync, so both copies hold the same data. */
    record CopiesClosed(Instant at) implements VmEvent {}

    /** An unfinished scheduled comparison will not be resumed. */
    record ComparisonCanceled(Instant at) implements VmEvent {}

    /**
     * An operator vouches for the data that came from a damaged copy, so backups are trusted again.
     */
    record DataConfirmed(Instant at) implements VmEvent {}

    record CopiesCompared(Instant at, ServerName primary, ServerName peer, CopyComparison result)
            implements VmEvent {}

    record CopyIncidentRecorded(Instant at, long id, ServerName server, String description)
            implements VmEvent {}

    /** The running replica has to grow its disks to the sizes in the spec. */
    record DiskGrowthBegan(Instant at) implements VmEvent {}

    record DiskGrowthEnded(Instant at) implements VmEvent {}

    /** The guest is to get the pending change's new devices without a restart. */
    record HotplugRequested(Instant at) implements VmEvent {}

    /** The running replica has to add the devices that the next specification adds. */
    record HotplugBegan(Instant at) implements VmEvent {}

    /**
     * The guest has the devices of the specification, and may have written to its new disks.
     *
     * @param failure why other devices are pending again, or empty
     */
    record HotplugEnded(Instant at, String failure) implements VmEvent {}

    /**
     * A job started reading one server's copy of the disks. Planned changes to the VM wait until
     * the job ends or that server's replica terminates.
     */
    record DiskJobBegan(Instant at, DiskJob job) implements VmEvent {}

    record DiskJobEnded(Instant at, DiskJob job) implements VmEvent {}

    /** The servers' findings about the VM's shared storage have changed. */
    record SharedDisksChecked(Instant at, SharedDiskStatus status) implements VmEvent {}

    record LevelChanged(Instant at, ProtectionLevel level) implements VmEvent {}

    /**
     * A server was asked to host the VM.
     *
     * @param refusals the refusals so far, possibly including an earlier refusal by the candidate
     */
    record PlacementTried(Instant at, ServerName candidate, List<PlacementRefusal> refusals)
            implements VmEvent {
        public PlacementTried {
            refusals = List.copyOf(refusals);
        }
    }

    record NoServerFound(Instant at, List<PlacementRefusal> refusals) implements VmEvent {
        public NoServerFound {
            refusals = List.copyOf(refusals);
        }
    }

    /**
     * A server was granted permission to run the VM. Committing this event is the atomic
     * test-and-set that prevents the VM from running twice.
     */
    @WireName("RightGranted")
    record StartGranted(Instant at, @WireName("right") ReplicaId replicaId)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Grants(replicaId.server(), replicaId.incarnation()));
        }
    }

    /**
     * A server was asked to reserve capacity: memory for a secondary or a migration, or disk space
     * for a mirror.
     *
     * @param firstStageOverride the first sync stage, if it is not the default for the VM's
     *     protection level
     */
    record PairingTried(
            Instant at,
            ServerName candidate,
            List<PlacementRefusal> refusals,
            @WireName("instead") Optional<SyncStage> firstStageOverride)
            implements VmEvent {
        public PairingTried {
            refusals = List.copyOf(refusals);
        }

        public PairingTried(Instant at, ServerName candidate, List<PlacementRefusal> refusals) {
            this(at, candidate, refusals, Optional.empty());
        }
    }

    /** No second server is available. The VM stays on a single server for now. */
    @WireName("NoPartnerFound")
    record NoPeerFound(Instant at, List<PlacementRefusal> refusals) implements VmEvent {
        public NoPeerFound {
            refusals = List.copyOf(refusals);
        }
    }

    /**
     * A second server was granted permission to run a replica. That replica is unusable until the
     * sync completes.
     *
     * @param startsAsMirror whether it is a mirror first, whatever it becomes in the end
     */
    record PairGranted(
            Instant at, ReplicaId primary, ReplicaId secondary, @Since(5) boolean startsAsMirror)
            implements VmEvent, GuardedEvent {
        public PairGranted(Instant at, ReplicaId primary, ReplicaId secondary) {
            this(at, primary, secondary, false);
        }

        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(secondary));
        }
    }

    @WireName("RaiseProgressed")
    record SyncProgressed(Instant at, ReplicaId secondary, SyncStage stage, int percent)
            implements VmEvent {}

    /** From now on, both servers have all guest state that clients have observed. */
    record LockstepReached(Instant at, ReplicaId primary, ReplicaId secondary)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(secondary));
        }
    }

    /**
     * A pair was abandoned before its sync completed, and the secondary must be terminated.
     *
     * @param skipGoSolo true if the primary needs no command to continue alone, because it has
     *     already left the pair or is also being terminated
     */
    @WireName("PairEnded")
    record PairAborted(
            Instant at,
            ReplicaId primary,
            ReplicaId secondary,
            @WireName("why") String reason,
            @WireName("plain") boolean skipGoSolo,
            @Since(5) RefusalReason.Kind kind)
            implements VmEvent {
        public PairAborted(
                Instant at,
                ReplicaId primary,
                ReplicaId secondary,
                RefusalReason reason,
                boolean skipGoSolo) {
            this(at, primary, secondary, reason.text(), skipGoSolo, reason.kind());
        }

        PlacementRefusal refusal() {
            return new PlacementRefusal(secondary.server(), reason, true, kind);
        }
    }

    /**
     * The mirror's disk copy is up to date. From now on, a write is acknowledged only after it has
     * reached both copies (safety rule 2).
     */
    record MirrorReached(Instant at, ReplicaId primary, @WireName("holder") ReplicaId mirror)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(mirror));
        }
    }

    /**
     * The two replicas change their roles, while both disk copies stay up to date (safety rule 53).
     * This supersedes any earlier conversion. After a migration, the primary is the former mirror.
     *
     * @param conversion identifies the conversion, and is used by no replica
     */
    record ConversionBegan(
            Instant at,
            ReplicaId primary,
            ReplicaId mirror,
            Epoch conversion,
            SyncStage stage,
            MirrorStep step)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(mirror));
        }
    }

    /**
     * The VM has a plain mirror again, or is about to lose one of its replicas.
     *
     * @param stopsMirror whether the mirror must terminate before the primary's lease counts as
     *     proof, because it may still vouch for the primary (safety rule 14)
     */
    record ConversionEnded(Instant at, ReplicaId primary, ReplicaId mirror, boolean stopsMirror)
            implements VmEvent {}

    /**
     * A write failed on the primary's local disks and has not been acknowledged to the guest yet.
     * The local disks are now outdated, and the guest continues on the mirror's copy.
     */
    @WireName("OwnDiskLeft")
    record LocalDisksOutdated(
            Instant at,
            ReplicaId primary,
            @WireName("holder") ReplicaId mirror,
            @WireName("why") String reason)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(mirror));
        }
    }

    /**
     * Mirroring has ended because the primary has stopped writing. Both copies contain all
     * acknowledged writes.
     */
    record MirrorEnded(
            Instant at,
            ReplicaId primary,
            @WireName("holder") ReplicaId mirror,
            @WireName("why") String reason)
            implements VmEvent {}

    /**
     * The winner continues without its lockstep peer or mirror, and now has the only up-to-date
     * disks. The loser never runs again (safety rule 5).
     */
    record SoloGranted(
            Instant at, ReplicaId winner, ReplicaId loser, @WireName("why") String reason)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(winner));
        }
    }

    record SoloReached(Instant at, ReplicaId winner) implements VmEvent {}

    /**
     * Both servers of a pair were lost. The secondary is abandoned, and the VM restarts from either
     * disk copy once the primary is proved to have terminated.
     */
    record PairLost(
            Instant at, ReplicaId primary, ReplicaId secondary, @WireName("why") String reason)
            implements VmEvent {}

    /**
     * Lockstep ends without a winner, and both instances are killed. The secondary counts as the
     * mirror until the primary has ended, so that both disk copies stay up to date (safety rule
     * 47).
     */
    record LockstepAbandoned(Instant at, ReplicaId primary, ReplicaId secondary, String reason)
            implements VmEvent {}

    /** A replica has terminated after it was dropped from its pair. */
    record LoserEnded(
            Instant at, @WireName("right") ReplicaId replicaId, @WireName("why") String reason)
            implements VmEvent {}

    record VmStarted(Instant at, @WireName("right") ReplicaId replicaId, String detail)
            implements VmEvent {}

    record StopBegan(
            Instant at,
            @WireName("right") ReplicaId replicaId,
            boolean kill,
            @WireName("elsewhere") boolean restartElsewhere,
            @WireName("why") String reason)
            implements VmEvent {}

    record ReplicaEnded(
            Instant at,
            @WireName("right") ReplicaId replicaId,
            @WireName("why") String reason,
            @WireName("failed") boolean unintended)
            implements VmEvent {}

    /**
     * The replica terminated before its guest ran. Nothing was written, so no disk copy became
     * outdated.
     */
    record StartFailed(
            Instant at,
            @WireName("right") ReplicaId replicaId,
            @WireName("why") String reason,
            @WireName("failed") boolean unintended)
            implements VmEvent {}

    /** The guest powered itself off, and the VM stays stopped. */
    @WireName("GuestSwitchedOff")
    record GuestPoweredOff(Instant at, @WireName("right") ReplicaId replicaId) implements VmEvent {}

    /**
     * The guest has become unusable although its replica is running, for example because a disk is
     * full.
     *
     * @param description the text that is displayed to users after the VM's name
     * @param verdict present if the problem is a failed health check
     */
    @WireName("TroubleBegan")
    record ProblemBegan(
            Instant at,
            @WireName("right") ReplicaId replicaId,
            @WireName("what") String description,
            @Since(5) Optional<HealthVerdict> verdict)
            implements VmEvent {}

    @WireName("TroubleEnded")
    record ProblemEnded(Instant at, @WireName("right") ReplicaId replicaId) implements VmEvent {}

    record BackOffBegan(
            Instant at,
            @WireName("last") ReplicaId lastReplicaId,
            @WireName("pause") Duration delay)
            implements VmEvent {}

    /** The VM has run long enough for its count of consecutive failures to be reset. */
    @WireName("VmSettled")
    record VmStabilized(Instant at, Epoch epoch) implements VmEvent {}

    record FailoverBegan(
            Instant at,
            int number,
            String cause,
            @WireName("lost") ReplicaId lostReplica,
            @WireName("fencing") boolean needsFencing,
            @Since(5) boolean byHealthCheck)
            implements VmEvent {
        public FailoverBegan(
                Instant at, int number, String cause, ReplicaId lostReplica, boolean needsFencing) {
            this(at, number, cause, lostReplica, needsFencing, false);
        }
    }

    record FailoverAdvanced(Instant at, List<Step> steps) implements VmEvent {
        public FailoverAdvanced {
            steps = List.copyOf(steps);
        }
    }

    /** Fencing has proved that the lost replica is no longer running. */
    record LossProved(Instant at, @WireName("lost") ReplicaId lostReplica, FencingProof proof)
            implements VmEvent {}

    record FailoverEnded(Instant at, Failover report) implements VmEvent {}

    /** The guest has passed its health check, or else is booting and expected to pass it. */
    record GuestCheckChanged(Instant at, boolean hasPassed) implements VmEvent {}

    record VmStopped(Instant at) implements VmEvent {}

    record VmDeleted(Instant at, @WireName("last") Epoch lastEpoch) implements VmEvent {}

    /**
     * Returns a precondition that the journal checks on append: the replica's server incarnation
     * must be current, and neither fenced nor suspected of having failed.
     */
    private static JournalGuard grantGuard(ReplicaId replicaId) {
        return new JournalGuard.Grants(replicaId.server(), replicaId.incarnation());
    }
}
