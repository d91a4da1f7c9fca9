package dev.belay.decision;

import dev.belay.model.WireName;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ProtectionLevel;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.List;

/**
 * Work that a VM's entity hands out. Every action is idempotent: it is sent again until its answer
 * came.
 */
public sealed interface VmAction {
    /** To the server's entity. */
    record Reserve(ServerName server, Epoch epoch, int memoryMiB) implements VmAction {}

    /** To the server's entity: nothing of the VM runs there with an epoch up to this one. */
    record Release(ServerName server, Epoch upTo) implements VmAction {}

    /** To the server's entity: does this incarnation still hold? */
    record CheckIncarnation(ServerName server, Incarnation incarnation) implements VmAction {}

    /** To the server that the right names. */
    sealed interface ReplicaCommand extends VmAction {
        RunRight runRight();
    }

    /** Asks how a replica does: its server looks at it before it answers. */
    sealed interface ReplicaQuery extends ReplicaCommand {}

    record StartReplica(@WireName("right") RunRight runRight, VmSpec spec, @WireName("past") DiskHistory diskHistory) implements ReplicaCommand {}

    /** End this right and every older one. */
    record StopReplica(@WireName("right") RunRight runRight, boolean kill) implements ReplicaCommand {}

    /**
     * Does this replica still run?
     *
     * @param level the VM's by now, which a running replica was not started with if it changed
     */
    record CheckRunning(@WireName("right") RunRight runRight, ProtectionLevel level) implements ReplicaQuery {}

    /** Is its guest still in trouble? TroubleSeen answers. */
    record CheckGuestHealth(@WireName("right") RunRight runRight) implements ReplicaQuery {}

    /** Asks whether a job still runs. DiskJobOver answers if it does not. */
    record CheckDiskJob(DiskJob job) implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return job.replica();
        }
    }

    /**
     * Does this replica still run? As the journal says, it is in lockstep with its partner: from
     * here on it may live by that one's word, too (safety.md 14).
     */
    record CheckRunningInLockstep(@WireName("right") RunRight runRight, @WireName("partner") RunRight peer) implements ReplicaQuery {}

    /** To the secondary's server: start it, waiting for the primary. SecondaryReady answers. */
    record PrepareSecondary(
            RunRight secondary, RunRight primary, PairPurpose purpose, VmSpec spec, @WireName("past") DiskHistory diskHistory)
            implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return secondary;
        }
    }

    /**
     * To the secondary's server, when the primary's says that both run in lockstep: does it see
     * that, too? LockstepSeen answers, as soon as it does.
     */
    record AwaitSync(RunRight secondary, RunRight primary) implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return secondary;
        }
    }

    /** To the primary's server: into lockstep with it. PairRaised or RaiseFailed answer. */
    record StartSync(RunRight primary, RunRight secondary, @WireName("at") PairAddress address) implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return primary;
        }
    }

    /** To the winner's server: the pair is over, and it goes on alone. SoloDone answers. */
    record GoSolo(RunRight winner, RunRight loser) implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return winner;
        }
    }

    /**
     * To the primary's server: its own disks are outdated, and its guest goes on over those of its
     * mirror.
     */
    record BorrowDisks(RunRight primary, @WireName("holder") RunRight mirror) implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return primary;
        }
    }

    /**
     * These media belong into the CD drives of a guest that runs on one server. Its server puts
     * them in, and has nothing to answer.
     */
    record SetIsos(@WireName("right") RunRight runRight, List<CdromSpec> drives) implements ReplicaCommand {
        public SetIsos {
            drives = List.copyOf(drives);
        }
    }

    /**
     * To the primary's server, before the secondary goes on as it was planned to: pass a checkpoint
     * now, so that the two do not differ in what came last. HandOver answers, also if it cannot.
     *
     * @param userRequested as of {@link VmInput.HandOver}
     */
    record ForceCheckpoint(RunRight primary, RunRight secondary, @WireName("asked") boolean userRequested) implements ReplicaCommand {
        @Override
        public RunRight runRight() {
            return primary;
        }
    }

    /** Grows the disks of an instance that has no second copy. DisksGrown answers. */
    record GrowDisks(@WireName("right") RunRight runRight, List<DiskSpec> disks) implements ReplicaCommand {
        public GrowDisks {
            disks = List.copyOf(disks);
        }
    }

    /** Say HandOver after {@code timeout}, if nobody did. */
    record ScheduleHandOver(Duration timeout, RunRight primary, RunRight secondary, boolean userRequested)
            implements VmAction {}

    /** Say BackOffOver for this epoch after {@code delay}. */
    record ScheduleBackOffEnd(Duration delay, Epoch epoch) implements VmAction {}

    /**
     * Say Outlived when whoever lived by the word of {@code peer}, which has ended by now, lives
     * no more: after the longest lease, and the time that one is kept whose node starts anew,
     * counted from now.
     */
    record ScheduleVouchExpiry(RunRight peer) implements VmAction {}

    /** Say Insist for this epoch after {@code timeout}. */
    record SchedulePriorityTimeout(Duration timeout, Epoch epoch) implements VmAction {}

    /** Say RaiseOverdue for this epoch after {@code timeout}. */
    record ScheduleSyncTimeout(Duration timeout, Epoch secondary) implements VmAction {}

    /** Say Settled for this epoch after {@code delay}. */
    record ScheduleStabilized(Duration delay, Epoch epoch) implements VmAction {}
}
