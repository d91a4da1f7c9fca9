package dev.belay.decision.vm.state;

import dev.belay.model.WireName;
import dev.belay.decision.SyncStage;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;

/** Where a VM stands. One sentence per state, in the words that operators see. */
public sealed interface VmState {
    /**
     * There is no VM of this name; epochs of an earlier one are never used again.
     *
     * @param orphanedDisks of earlier ones, the latest first
     */
    record Absent(@WireName("last") Epoch lastEpoch, @WireName("remains") List<OrphanedDisks> orphanedDisks) implements VmState {
        public Absent {
            orphanedDisks = List.copyOf(orphanedDisks);
        }

        public Absent(Epoch lastEpoch) {
            this(lastEpoch, List.of());
        }
    }

    /** States in which the VM exists. */
    sealed interface Present extends VmState {
        Vm vm();
    }

    /** Not running, as desired. */
    record Stopped(Vm vm) implements Present {}

    /** Should run, but no server can take it now. */
    record Waiting(Vm vm, List<PlacementRefusal> refusals) implements Present {
        public Waiting {
            refusals = List.copyOf(refusals);
        }
    }

    /** A server is asked to keep memory for it. */
    record Placing(Vm vm, ServerName candidate, List<PlacementRefusal> refusals) implements Present {
        public Placing {
            refusals = List.copyOf(refusals);
        }
    }

    /** A server has the right to run it and was told to start it. */
    record Starting(Vm vm, @WireName("right") RunRight runRight) implements Present {}

    /** Runs. */
    record Running(Vm vm, @WireName("right") RunRight runRight) implements Present {}

    /**
     * Runs, and a second server is asked to keep memory for a copy of it.
     *
     * @param firstStage what the raise begins with
     */
    record Pairing(
            Vm vm, @WireName("right") RunRight runRight, ServerName candidate, List<PlacementRefusal> refusals, @WireName("first") SyncStage firstStage)
            implements Present {
        public Pairing {
            refusals = List.copyOf(refusals);
        }

        /** For what the VM's level asks for. */
        public Pairing(Vm vm, RunRight runRight, ServerName candidate, List<PlacementRefusal> refusals) {
            this(vm, runRight, candidate, refusals, vm.firstSyncStage());
        }

        public PairPurpose purpose() {
            return firstStage.purpose();
        }
    }

    /**
     * Runs on the primary, and the secondary gets its disks, its memory or both. The secondary is
     * worth nothing yet (safety.md 22).
     */
    record Syncing(Vm vm, RunRight primary, RunRight secondary, SyncStage stage, int percent)
            implements Present {
        public PairPurpose purpose() {
            return stage.purpose();
        }
    }

    /** Runs on two servers, either of which can go on alone. */
    record Lockstep(Vm vm, RunRight primary, RunRight secondary) implements Present {}

    /** Was on two servers; the winner is told to go on alone. */
    record GoingSolo(Vm vm, RunRight winner, RunRight loser) implements Present {}

    /** Is being stopped; what follows depends on what the user desires by then. */
    record Stopping(Vm vm, @WireName("right") RunRight runRight, boolean kill, @WireName("elsewhere") boolean restartElsewhere) implements Present {}

    /** Its server is lost: it waits for the proof that nothing runs there any more. */
    record FailingOver(Vm vm, @WireName("lost") RunRight lostReplica) implements Present {}

    /**
     * Failed to run and starts again on the same server after a pause. {@code lastRunRight}: what ran, and
     * runs no more.
     */
    record BackingOff(Vm vm, @WireName("last") RunRight lastRunRight, @WireName("pause") Duration delay) implements Present {}
}
