package dev.belay.decision.replica;

import dev.belay.decision.VmAction.StopReplica;
import dev.belay.decision.VmInput;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import java.util.Optional;

/**
 * The state of a replica, which is one VM's process on one server. The VM's entity (the
 * cluster-wide actor that manages the VM) authorizes each start and assigns it a {@link ReplicaId}.
 * Each replica has a higher epoch than the previous one.
 *
 * @param epochFloor a persisted limit: only higher epochs may start on this server
 * @param phase the lifecycle phase of the newest replica
 * @param conversion the latest conversion of the VM's mirror that this node process has worked on
 */
public record ReplicaState(
        VmName vm, Epoch epochFloor, Phase phase, Optional<Conversion> conversion) {
    public ReplicaState(VmName vm, Epoch epochFloor, Phase phase) {
        this(vm, epochFloor, phase, Optional.empty());
    }

    /** The outcome is empty while the hypervisor is at work. */
    public record Conversion(Epoch id, Optional<VmInput.ConversionReport> outcome) {}

    ReplicaState withConversion(Epoch id, Optional<VmInput.ConversionReport> outcome) {
        return new ReplicaState(vm, epochFloor, phase, Optional.of(new Conversion(id, outcome)));
    }

    /** Returns the state at node startup, before the hypervisor has reported existing replicas. */
    public static ReplicaState of(VmName vm, Epoch epochFloor) {
        return new ReplicaState(vm, epochFloor, new Absent());
    }

    ReplicaState withPhase(Phase newPhase) {
        return new ReplicaState(
                vm,
                epochFloor,
                newPhase,
                newPhase instanceof Running ? conversion : Optional.empty());
    }

    ReplicaState withEpochFloorAtLeast(Epoch epoch) {
        return epoch.isAfter(epochFloor) ? new ReplicaState(vm, epoch, phase, conversion) : this;
    }

    public boolean isRunning(ReplicaId replicaId) {
        return phase() instanceof Running running && running.replicaId().equals(replicaId);
    }

    /**
     * Returns the pair whose heartbeats this replica must monitor. The result is empty if the
     * replica is not running, has no peer, or is currently syncing its peer.
     */
    public Optional<ActivePair> activePair() {
        return phase() instanceof Running running
                        && !(running.role() instanceof Syncing syncing && syncing.inProgress())
                ? ReplicaPairing.peerOf(running.role())
                        .map(peer ->
                                new ActivePair(
                                        running.replicaId(),
                                        peer,
                                        !(running.role() instanceof Secondary)))
                : Optional.empty();
    }

    public record ActivePair(ReplicaId local, ReplicaId peer, boolean isLocalPrimary) {}

    public sealed interface Phase {}

    /** This server has no record of a replica. */
    public record Absent() implements Phase {}

    /**
     * The hypervisor is starting the replica.
     *
     * @param pendingStop a stop command that arrived during the start
     */
    public record Starting(ReplicaId replicaId, Optional<StopReplica> pendingStop)
            implements Phase {}

    /** A running replica. Its {@code problem} is reported again whenever the entity asks. */
    public record Running(
            ReplicaId replicaId, String detail, Optional<VmInput> problem, PairRole role)
            implements Phase {
        public Running(ReplicaId replicaId, String detail, Optional<VmInput> problem) {
            this(replicaId, detail, problem, new Alone());
        }

        Running withRole(PairRole newRole) {
            return new Running(replicaId, detail, problem, newRole);
        }

        Running withProblem(Optional<VmInput> newProblem) {
            return new Running(replicaId, detail, newProblem, role);
        }
    }

    /** A running replica's relationship to a replica on another server. */
    public sealed interface PairRole {}

    public record Alone() implements PairRole {}

    /**
     * The replica is syncing its secondary.
     *
     * @param inProgress whether this node process is driving the sync. The flag is false if the
     *     sync began before the node restarted, or if the sync failed and was not rolled back. In
     *     both cases, the sync's status must be queried from the hypervisor.
     */
    public record Syncing(ReplicaId secondary, boolean inProgress) implements PairRole {}

    /** The replica serves clients and has a synced secondary. */
    public record Primary(ReplicaId secondary) implements PairRole {}

    /**
     * The replica waits for its primary or is in sync with it. Its output never reaches clients.
     *
     * @param address where it listens for the primary, or empty after a restart of the node process
     */
    public record Secondary(ReplicaId primary, Optional<PairAddress> address) implements PairRole {}

    /**
     * The pair has split, and this replica is switching to standalone operation.
     *
     * @param loser the former peer, which was not chosen to continue
     * @param inProgress whether the switch is under way. After a failure, the next command retries
     *     it.
     */
    public record GoingSolo(ReplicaId loser, int attempts, boolean inProgress)
            implements PairRole {}

    /**
     * The guest uses (borrows) the disk copies on the mirror's server, because the local copies are
     * outdated.
     *
     * @param attempts the number of attempts to switch to the mirror's copies, or zero once the
     *     switch has succeeded
     * @param inProgress whether the switch is under way. After a failure, the next command retries
     *     it.
     */
    public record BorrowingDisks(ReplicaId mirror, int attempts, boolean inProgress)
            implements PairRole {}

    /**
     * The guest is migrating to the disk lender, which is the mirror whose disks the guest is
     * using.
     *
     * @param guestTransferred whether the mirror has received the complete guest. If so, the guest
     *     must never resume on this server.
     */
    public record MigratingToDiskLender(ReplicaId diskLender, boolean guestTransferred)
            implements PairRole {}

    /**
     * The hypervisor is stopping the replica.
     *
     * @param inProgress false if the stop failed, in which case the next command retries it
     * @param pairedGuest the state of a guest that had a peer when it began to shut down
     */
    public record Stopping(
            ReplicaId replicaId, boolean kill, boolean inProgress, Optional<Running> pairedGuest)
            implements Phase {
        public Stopping(ReplicaId replicaId, boolean kill, boolean inProgress) {
            this(replicaId, kill, inProgress, Optional.empty());
        }
    }

    /**
     * A failed start may have left processes running. They are terminated before the failure is
     * reported (safety rule 6).
     *
     * @param inProgress false if the cleanup failed, in which case the next command retries it
     */
    public record CleaningUp(
            ReplicaId replicaId, VmInput.ReplicaStartFailed report, boolean inProgress)
            implements Phase {}

    /** The replica has terminated. The report is sent again whenever the entity asks. */
    public record Terminated(ReplicaId replicaId, VmInput report) implements Phase {}
}
