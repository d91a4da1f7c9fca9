package dev.belay.decision.vm.state;

import dev.belay.model.WireName;
import dev.belay.decision.SyncStage;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.Failover.Step;
import dev.belay.decision.FencingProof;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.GuardedEvent;
import dev.belay.model.JournalEvent;
import dev.belay.model.JournalGuard;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** What happened to one VM, as stored for ever. */
public sealed interface VmEvent extends JournalEvent {
    record VmCreated(Instant at, VmSpec spec, DesiredState desired) implements VmEvent {}

    /**
     * The VM that was just created goes on with the mirrored disks of an earlier one.
     *
     * @param from that one's name, if it is another
     */
    record DisksInherited(Instant at, @WireName("remains") OrphanedDisks orphanedDisks, Optional<VmName> from) implements VmEvent {}

    /** It is as {@code spec} says from here on; a guest sees of that what was possible. */
    record SpecChanged(Instant at, VmSpec spec) implements VmEvent {}

    @WireName("DesireChanged") record DesiredStateChanged(Instant at, DesiredState desired, boolean deleting) implements VmEvent {}

    /** The VM is to go on on this server; empty: wherever it is. */
    @WireName("MoveAsked") record MigrationRequested(Instant at, Optional<ServerName> to) implements VmEvent {}

    /** The VM is to be powered off and reverted. */
    record RevertRequested(Instant at, VmSpec spec, boolean start) implements VmEvent {}

    /** The requested revert has taken effect: the next start creates the disks from images. */
    record VmReverted(Instant at) implements VmEvent {}

    /** The running instance has to grow its disks to the sizes in the specification. */
    record DiskGrowthBegan(Instant at) implements VmEvent {}

    record DiskGrowthEnded(Instant at) implements VmEvent {}

    /** Planned changes wait until this job or its disk copy has ended. */
    record DiskJobBegan(Instant at, DiskJob job) implements VmEvent {}

    record DiskJobEnded(Instant at, DiskJob job) implements VmEvent {}

    record LevelChanged(Instant at, ProtectionLevel level) implements VmEvent {}

    /** A server is asked to take it; {@code refusals}: what others, or it, said before. */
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

    /** Who may run it from here on: the one test-and-set on which everything rests. */
    @WireName("RightGranted") record RunRightGranted(Instant at, @WireName("right") RunRight runRight) implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(new JournalGuard.Grants(runRight.server(), runRight.incarnation()));
        }
    }

    /**
     * A server is asked to keep memory for the second of a pair, or to go on with the VM, or room
     * for a mirror.
     *
     * @param firstStageOverride what the raise begins with when that is not what the VM's level asks for
     */
    record PairingTried(
            Instant at, ServerName candidate, List<PlacementRefusal> refusals, @WireName("instead") Optional<SyncStage> firstStageOverride)
            implements VmEvent {
        public PairingTried {
            refusals = List.copyOf(refusals);
        }

        public PairingTried(Instant at, ServerName candidate, List<PlacementRefusal> refusals) {
            this(at, candidate, refusals, Optional.empty());
        }
    }

    /** It stays on one server for now. */
    @WireName("NoPartnerFound") record NoPeerFound(Instant at, List<PlacementRefusal> refusals) implements VmEvent {
        public NoPeerFound {
            refusals = List.copyOf(refusals);
        }
    }

    /** A second server may hold a copy of it; it is worth nothing before lockstep. */
    record PairGranted(Instant at, RunRight primary, RunRight secondary)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(secondary));
        }
    }

    @WireName("RaiseProgressed") record SyncProgressed(Instant at, RunRight secondary, SyncStage stage, int percent)
            implements VmEvent {}

    /** From here on both servers have all that the outside world has seen. */
    record LockstepReached(Instant at, RunRight primary, RunRight secondary)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(secondary));
        }
    }

    /**
     * A pair that did not come to be is given up; the secondary is to be ended.
     *
     * @param skipSolo the primary need not be told: it is an ordinary replica already, or is to end
     *     too. Otherwise it is told to become one
     */
    @WireName("PairEnded") record PairAborted(Instant at, RunRight primary, RunRight secondary, @WireName("why") String reason, @WireName("plain") boolean skipSolo)
            implements VmEvent {}

    /**
     * From here on the holder's copy of the disks is as new as the primary's: no write is
     * acknowledged that has not reached both (safety.md 2).
     */
    record MirrorReached(Instant at, RunRight primary, @WireName("holder") RunRight mirror)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(mirror));
        }
    }

    /**
     * The primary's own disks miss a write, which nobody was told is written: they are outdated,
     * and the guest goes on over the holder's copy.
     */
    @WireName("OwnDiskLeft") record LocalDisksOutdated(Instant at, RunRight primary, @WireName("holder") RunRight mirror, @WireName("why") String reason)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(primary), grantGuard(mirror));
        }
    }

    /** The primary writes no more. Both copies have all that was acknowledged. */
    record MirrorEnded(Instant at, RunRight primary, @WireName("holder") RunRight mirror, @WireName("why") String reason)
            implements VmEvent {}

    /**
     * Of two in lockstep one goes on and has the newest bytes from here on; the other one never
     * runs again (safety.md 5). Or the primary goes on without its mirror, likewise.
     */
    record SoloGranted(Instant at, RunRight winner, RunRight loser, @WireName("why") String reason)
            implements VmEvent, GuardedEvent {
        @Override
        public List<JournalGuard> guards() {
            return List.of(grantGuard(winner));
        }
    }

    record SoloReached(Instant at, RunRight winner) implements VmEvent {}

    /**
     * Both servers of a pair are lost: the secondary is given up, and the VM starts anew from
     * either copy once it is proved that nothing of the primary runs.
     */
    record PairLost(Instant at, RunRight primary, RunRight secondary, @WireName("why") String reason)
            implements VmEvent {}

    /** Nothing of a replica that lost or was given up runs any more. */
    record LoserEnded(Instant at, @WireName("right") RunRight runRight, @WireName("why") String reason) implements VmEvent {}

    record VmStarted(Instant at, @WireName("right") RunRight runRight, String detail) implements VmEvent {}

    record StopBegan(Instant at, @WireName("right") RunRight runRight, boolean kill, @WireName("elsewhere") boolean restartElsewhere, @WireName("why") String reason)
            implements VmEvent {}

    /** Nothing of this right runs any more; {@code failed}: against the user's wish. */
    record ReplicaEnded(Instant at, @WireName("right") RunRight runRight, @WireName("why") String reason, boolean failed)
            implements VmEvent {}

    /**
     * Nothing of this right runs any more, and its guest never did: the newest bytes are where they
     * were before. {@code failed}: against the user's wish.
     */
    record StartFailed(Instant at, @WireName("right") RunRight runRight, @WireName("why") String reason, boolean failed) implements VmEvent {}

    /** Its guest was shut down from inside, and stays off. */
    @WireName("GuestSwitchedOff") record GuestPoweredOff(Instant at, @WireName("right") RunRight runRight) implements VmEvent {}

    /**
     * Its guest runs and is of no use, or it stands and waits.
     *
     * @param description for people; goes on from "web:"
     */
    @WireName("TroubleBegan") record ProblemBegan(Instant at, @WireName("right") RunRight runRight, @WireName("what") String description) implements VmEvent {}

    /** Its guest is well again. */
    @WireName("TroubleEnded") record ProblemEnded(Instant at, @WireName("right") RunRight runRight) implements VmEvent {}

    record BackOffBegan(Instant at, @WireName("last") RunRight lastRunRight, @WireName("pause") Duration delay) implements VmEvent {}

    @WireName("VmSettled") record VmStabilized(Instant at, Epoch epoch) implements VmEvent {}

    record FailoverBegan(Instant at, int number, String cause, @WireName("lost") RunRight lostReplica, boolean fencing)
            implements VmEvent {}

    record FailoverAdvanced(Instant at, List<Step> steps) implements VmEvent {
        public FailoverAdvanced {
            steps = List.copyOf(steps);
        }
    }

    /** The proof came: nothing of the lost right runs. */
    record LossProved(Instant at, @WireName("lost") RunRight lostReplica, FencingProof proof) implements VmEvent {}

    record FailoverEnded(Instant at, Failover report) implements VmEvent {}

    record VmStopped(Instant at) implements VmEvent {}

    record VmDeleted(Instant at, @WireName("last") Epoch lastEpoch) implements VmEvent {}

    private static JournalGuard grantGuard(RunRight runRight) {
        return new JournalGuard.Grants(runRight.server(), runRight.incarnation());
    }
}
