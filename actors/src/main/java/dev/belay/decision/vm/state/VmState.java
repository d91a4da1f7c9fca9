package dev.belay.decision.vm.state;

import dev.belay.decision.MirrorStep;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.SyncStage;
import dev.belay.model.Epoch;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The lifecycle state of a VM. A replica is the VM's process on one server. Its {@link ReplicaId}
 * includes an epoch, which increases with each new replica of the VM.
 */
public sealed interface VmState {
    /**
     * No VM has this name.
     *
     * @param lastEpoch the latest epoch of an earlier VM with this name; epochs are never reused
     * @param orphanedDisks the disks that earlier VMs left behind, latest first
     */
    record Absent(
            @WireName("last") Epoch lastEpoch,
            @WireName("remains") List<OrphanedDisks> orphanedDisks)
            implements VmState {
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

        default VmSpec spec() {
            return vm().spec();
        }

        default VmName name() {
            return spec().name();
        }

        /** Returns whether a start request would now restart the guest, and not cancel its stop. */
        default boolean isGuestStoppingOrDown() {
            return this instanceof Stopping
                    || this instanceof Stopped
                    || this instanceof FailingOver;
        }
    }

    /** The VM is stopped, as the user requested. */
    record Stopped(Vm vm) implements Present {}

    /** The VM should run, but no server can currently host it. */
    record Waiting(Vm vm, List<PlacementRefusal> refusals) implements Present {
        public Waiting {
            refusals = List.copyOf(refusals);
        }
    }

    /** A server has been asked to reserve memory for the VM. */
    record Placing(Vm vm, ServerName candidate, List<PlacementRefusal> refusals)
            implements Present {
        public Placing {
            refusals = List.copyOf(refusals);
        }
    }

    /** A server has received permission to run the VM and has been instructed to start it. */
    record Starting(Vm vm, @WireName("right") ReplicaId replicaId) implements Present {}

    /** The VM runs on a single server, possibly with a disk mirror on another. */
    record Running(Vm vm, @WireName("right") ReplicaId replicaId) implements Present {}

    /**
     * The VM is running, and a second server has been asked to reserve capacity for a replica.
     *
     * @param firstStage the stage at which {@link Syncing} will begin
     */
    record Pairing(
            Vm vm,
            @WireName("right") ReplicaId replicaId,
            ServerName candidate,
            List<PlacementRefusal> refusals,
            @WireName("first") SyncStage firstStage)
            implements Present {
        public Pairing {
            refusals = List.copyOf(refusals);
        }

        /** Uses the default first stage for the VM's protection level. */
        public Pairing(
                Vm vm, ReplicaId replicaId, ServerName candidate, List<PlacementRefusal> refusals) {
            this(vm, replicaId, candidate, refusals, vm.firstSyncStage());
        }

        public PairPurpose purpose() {
            return firstStage.purpose();
        }
    }

    /**
     * The VM runs on the primary while its disks, memory or both are copied to the secondary. The
     * secondary is unusable until the sync completes (safety rule 22), unless it is the VM's
     * mirror.
     *
     * @param mirrorStep empty if the disks and the memory are copied in one step
     */
    record Syncing(
            Vm vm,
            ReplicaId primary,
            ReplicaId secondary,
            SyncStage stage,
            int percent,
            @Since(5) Optional<MirrorStep> mirrorStep)
            implements Present {
        public Syncing(
                Vm vm, ReplicaId primary, ReplicaId secondary, SyncStage stage, int percent) {
            this(vm, primary, secondary, stage, percent, Optional.empty());
        }

        /** Returns what the secondary becomes in the end. */
        public PairPurpose purpose() {
            return stage.purpose();
        }

        /** Returns what the secondary becomes in the current step. */
        public PairPurpose stepPurpose() {
            return isAt(MirrorStep.COPY) || isAt(MirrorStep.SWITCH)
                    ? PairPurpose.MIRROR
                    : purpose();
        }

        public boolean isAt(MirrorStep step) {
            return mirrorStep.equals(Optional.of(step));
        }

        /** Returns whether a mirror receives every write meanwhile, so that the VM can restart. */
        public boolean keepsMirror() {
            return mirrorStep.isPresent() && vm.mirror().isPresent();
        }

        /** Returns whether the pair is becoming a plain mirror, which nothing interrupts. */
        public boolean restoresMirror() {
            return keepsMirror() && !isAt(MirrorStep.COPY) && stepPurpose() == PairPurpose.MIRROR;
        }

        /** Returns whether the guest is asked to shut down once this step is complete. */
        public boolean precedesShutdown() {
            return restoresMirror() && !vm.shouldRun();
        }

        /** Returns the mirror that the secondary is about to replace. */
        public Optional<ReplicaId> outgoingMirror() {
            return vm.mirror().filter(mirror -> !mirror.equals(secondary));
        }
    }

    /** The VM runs on two servers in lockstep. Either server can continue alone. */
    record Lockstep(Vm vm, ReplicaId primary, ReplicaId secondary) implements Present {
        public ReplicaId peerOf(ReplicaId member) {
            return member.equals(primary) ? secondary : primary;
        }
    }

    /**
     * The VM's two replicas have separated. The winner has been instructed to continue alone, and
     * the loser must terminate.
     */
    record GoingSolo(Vm vm, ReplicaId winner, ReplicaId loser) implements Present {}

    /** The VM is being stopped. Afterward, its desired state determines whether it starts again. */
    record Stopping(
            Vm vm,
            @WireName("right") ReplicaId replicaId,
            boolean kill,
            @WireName("elsewhere") boolean restartElsewhere)
            implements Present {}

    /** The VM's server is lost, and the VM waits for proof that the server no longer runs it. */
    record FailingOver(Vm vm, @WireName("lost") ReplicaId lostReplica) implements Present {}

    /**
     * The VM failed and will restart on the same server after a delay.
     *
     * @param lastReplicaId identifies the replica that terminated
     */
    record BackingOff(
            Vm vm, @WireName("last") ReplicaId lastReplicaId, @WireName("pause") Duration delay)
            implements Present {}
}
