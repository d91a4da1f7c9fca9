package dev.belay.decision;

import dev.belay.model.WireName;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.PairAddress;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;

/**
 * What a VM's entity is told: a user's request or news. News name the right that they speak of, so
 * that late ones are known.
 */
public sealed interface VmInput {
    /** A user's wish. */
    sealed interface Request extends VmInput {}

    /**
     * @param start whether it shall run at once
     */
    record Create(VmSpec spec, boolean start) implements Request {}

    /**
     * Likewise, and it goes on with the mirrored disks of an earlier VM.
     *
     * @param ownerEpoch that one's newest epoch; empty: of the only one that left any
     * @param available by VMs of its own or another name, and still there
     */
    record CreateWithDisks(VmSpec spec, boolean start, @WireName("of") Optional<Epoch> ownerEpoch, @WireName("left") AvailableDisks available)
            implements Request {}

    /** What deleted VMs of that name left. */
    record AvailableDisks(VmName vm, @WireName("remains") List<OrphanedDisks> orphanedDisks) {
        public AvailableDisks {
            orphanedDisks = List.copyOf(orphanedDisks);
        }
    }

    /**
     * One that exists becomes as {@code spec} says.
     *
     * @param baseSpec what it was when that was thought out; empty: of no matter
     */
    @WireName("Change") record ChangeSpec(VmSpec spec, @WireName("from") Optional<VmSpec> baseSpec) implements Request {
        public ChangeSpec(VmSpec spec) {
            this(spec, Optional.empty());
        }
    }

    /**
     * Powers the VM off, and replaces its mirrored disks with the images that {@code spec} names.
     *
     * @param baseSpec the specification that {@code spec} was derived from
     */
    record Revert(VmSpec spec, @WireName("from") VmSpec baseSpec) implements Request {}

    /** Gives a stopped VM back the disks that a revert replaced, which {@code spec} describes. */
    record UndoRevert(VmSpec spec, @WireName("from") VmSpec baseSpec, OrphanedDisks disks) implements Request {}

    record Start() implements Request {}

    /** Starts a stopped VM from the ISO in this CD drive, for one boot. */
    record StartFromCd(String drive) implements Request {}

    /**
     * @param kill without asking the guest
     */
    record Stop(boolean kill) implements Request {}

    /**
     * @param force also while it runs: kills it first
     */
    record Delete(boolean force) implements Request {}

    @WireName("Protect") record SetProtectionLevel(ProtectionLevel level) implements Request {}

    /** The VM goes on on this server, if that can take it. */
    @WireName("Move") record Migrate(ServerName to) implements Request {}

    /** A VM on two servers goes on at the second one; the first is ended. */
    record Switchover() implements Request {}

    /** The server keeps memory free for this epoch. */
    record Reserved(ServerName server, Incarnation incarnation, Epoch epoch) implements VmInput {}

    record ReservationRefused(ServerName server, Epoch epoch, @WireName("why") String reason) implements VmInput {}

    /** The guest's CPUs run. {@code timings}: what the server did and how long each took. */
    record ReplicaStarted(@WireName("right") RunRight runRight, String detail, List<Timing> timings) implements VmInput {
        public ReplicaStarted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * The server could not start it and runs nothing of this right.
     *
     * @param neverRan known for sure: its guest's CPUs were never continued, so what its disks hold
     *     is what they held before
     */
    record ReplicaStartFailed(@WireName("right") RunRight runRight, @WireName("why") String reason, @WireName("elsewhere") boolean retryElsewhere, boolean neverRan)
            implements VmInput {}

    /**
     * No process of this right runs, and none will: it ended, or was never started and will not be.
     * This type's name is stored as a reason, in {@code LoserEnded}, and so must stay.
     */
    record ReplicaGone(@WireName("right") RunRight runRight, Cause cause, String detail) implements VmInput {}

    /**
     * Its server's disk does not answer now, and the guest waits for it. Told for as long as that
     * is so, and only where another server has a copy.
     */
    @WireName("DiskSilent") record DiskStalled(@WireName("right") RunRight runRight, @WireName("why") String reason) implements VmInput {}

    /** The instance's disks have at least these sizes. */
    record DisksGrown(@WireName("right") RunRight runRight, List<DiskSpec> disks) implements VmInput {
        public DisksGrown {
            disks = List.copyOf(disks);
        }
    }

    /** The guest's kernel panicked; the replica is paused. */
    record GuestPanicked(@WireName("right") RunRight runRight) implements VmInput {}

    /**
     * The guest of one that leads in lockstep switched itself off; its QEMU stands, and waits to be
     * ended.
     */
    @WireName("GuestSwitchedOff") record LockstepGuestPoweredOff(@WireName("right") RunRight runRight) implements VmInput {}

    /**
     * How a guest does, as far as that is seen from outside. Nothing is to be done about it but to
     * say so.
     *
     * @param problem is wrong with it, for people; empty: it is well
     */
    @WireName("TroubleSeen") record GuestHealthReported(@WireName("right") RunRight runRight, @WireName("what") Optional<String> problem) implements VmInput {}

    /** A disk failed; the replica is paused and the guest has not seen the error. */
    record DiskFailed(@WireName("right") RunRight runRight, String disk, @WireName("why") String reason) implements VmInput {}

    /**
     * News of a VM on two servers, or on its way there. They name both, so that late ones are
     * known.
     */
    sealed interface PairNotification extends VmInput {}

    /** The second one waits for the first. */
    record SecondaryReady(RunRight secondary, @WireName("at") PairAddress address) implements PairNotification {}

    /**
     * @param percent of this stage
     */
    @WireName("RaiseAdvanced") record SyncAdvanced(RunRight primary, RunRight secondary, SyncStage stage, int percent)
            implements PairNotification {}

    /**
     * Both run in lockstep, as the first one sees it. From here on it goes on alone only when told
     * so, whatever happens to its server's process.
     */
    @WireName("PairRaised") record SyncCompleted(RunRight primary, RunRight secondary, List<Timing> timings)
            implements PairNotification {
        public SyncCompleted {
            timings = List.copyOf(timings);
        }
    }

    /**
     * So does the second one, which was asked after {@link SyncCompleted}: its server has seen it in
     * lockstep, and its disks count as whole there, whatever happens to that server's process.
     */
    @WireName("LockstepSeen") record SyncConfirmed(RunRight primary, RunRight secondary) implements PairNotification {}

    /**
     * The first one is an ordinary running replica again, and was never in lockstep with this
     * second one.
     */
    @WireName("RaiseFailed") record SyncFailed(RunRight primary, RunRight secondary, @WireName("why") String reason) implements PairNotification {}

    /**
     * The claimant does not hear its partner any more, or could not be raised with it; it is not an
     * ordinary running replica, and its output may be closed, until it is told to go on alone.
     */
    @WireName("PartnerLost") record PeerLost(RunRight claimant, @WireName("partner") RunRight peer, @WireName("why") String reason) implements PairNotification {}

    /** In lockstep: its QEMU lives, and it or its disk does not answer. */
    record ReplicaHung(@WireName("right") RunRight runRight, @WireName("why") String reason) implements PairNotification {}

    /**
     * Before the secondary goes on as planned, both have passed a checkpoint, or that was not to be
     * waited for any longer.
     *
     * @param userRequested for by a person; else the primary's server is to be empty
     */
    record HandOver(RunRight primary, RunRight secondary, @WireName("asked") boolean userRequested) implements PairNotification {}

    /** The winner is an ordinary running replica, alone and heard. */
    record SoloDone(RunRight winner, RunRight loser, List<Timing> timings) implements PairNotification {
        public SoloDone {
            timings = List.copyOf(timings);
        }
    }

    /**
     * The server that lends a guest its disks has all of it, too: the {@code primary}'s is paused
     * and never goes on there.
     */
    record GuestSent(RunRight primary, RunRight lender) implements PairNotification {}

    /** A server tells that it runs this replica; it may be one that nobody wants any more. */
    record ReplicaSeen(@WireName("right") RunRight runRight) implements VmInput {}

    /** The journal refuses this incarnation from here on; what runs there may still run. */
    record ServerLost(ServerName server, Incarnation incarnation, List<Evidence> evidence)
            implements VmInput {
        public ServerLost {
            evidence = List.copyOf(evidence);
        }
    }

    /** Nothing of this incarnation or an older one runs any more. */
    record FenceProved(ServerName server, Incarnation incarnation, FencingProof proof)
            implements VmInput {}

    /**
     * The partner ended so long ago, on the waiter's own clock, that nobody lives by its word any
     * more (safety.md 14).
     */
    @WireName("Outlived") record PeerVouchExpired(RunRight peer) implements VmInput {}

    /** The pause after this epoch's failure is over. */
    @WireName("BackOffOver") record BackOffElapsed(Epoch epoch) implements VmInput {}

    /** It has left room to VMs of higher priority for long enough. */
    @WireName("Insist") record PriorityWaitElapsed(Epoch epoch) implements VmInput {}

    /** The second one of this epoch was asked long ago whether it is in lockstep. */
    @WireName("RaiseOverdue") record SyncTimedOut(Epoch secondary) implements VmInput {}

    /** Makes planned changes wait for a job that has just begun. */
    record HoldDisks(DiskJob job) implements Request {}

    /** Nothing has to wait for this job any longer. */
    @WireName("DiskJobOver") record DiskJobFinished(DiskJob job) implements VmInput {}

    /** This replica has run long enough to forget earlier failures. */
    @WireName("Settled") record Stabilized(Epoch epoch) implements VmInput {}

    /** Look again: the servers may have changed. */
    record Tick() implements VmInput {}

    enum Cause {
        /** QEMU ended by itself or was killed. */
        DIED,
        /** The leash killed it because the lease ran out. */
        LEASE,
        /** The guest switched itself off. */
        POWERED_OFF,
        /** Belay stopped it, as ordered. */
        STOPPED
    }

    /**
     * @param tookMs milliseconds, measured where it was done
     */
    record Timing(@WireName("what") String step, long tookMs) {}
}
