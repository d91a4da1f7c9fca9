package dev.belay.replica;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/**
 * Hypervisor operations on a pair. A pair consists of a VM's replica (process) on this server and
 * its peer on another server. The primary runs the guest. The secondary runs the same guest in
 * lockstep, mirrors its disks, or is a migration target.
 *
 * <p>See {@link Replicas} for leases, watchdogs and epochs. As in that interface, all methods are
 * idempotent, do not block unless stated otherwise, and fail with {@link HypervisorException}.
 */
public interface PairOperations {
    /**
     * Starts a secondary, which then waits for its primary. Earlier replicas of the VM on this
     * server are terminated first, as in {@link Replicas#start}. Repeated calls return the same
     * address while the secondary is alive.
     *
     * <p>A secondary for lockstep or migration consists of a storage daemon, a QEMU that accepts a
     * migration, and a watchdog. A mirror has no QEMU. The watchdog's deadline comes from the
     * latest lease grant.
     *
     * <p>The secondary's network output stays blocked, and its disk copies are invalid until the
     * sync has rewritten them. Shared disks are opened only when the secondary takes over.
     */
    CompletionStage<PairAddress> prepareSecondary(
            ReplicaId secondary,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec spec,
            DiskHistory diskHistory);

    /**
     * Syncs the prepared {@code secondary} from the {@code primary} while the guest runs. The
     * secondary's purpose determines when the sync is complete:
     *
     * <ul>
     *   <li>Lockstep: both replicas are in lockstep and the guest is running.
     *   <li>Mirror: each write reaches both servers before it is acknowledged to the guest.
     *   <li>Migration: the secondary has the complete guest, which is paused on both servers. If
     *       {@link #borrowDisks} had switched the guest to the secondary's disks, the guest never
     *       resumes on the primary.
     * </ul>
     *
     * <p>After a failure the primary runs alone again, unless the exception is marked with {@link
     * HypervisorException#withRollbackFailed}. Repeated calls return the same result.
     *
     * @param progressListener called on any thread, at most once for each {@link SyncStage} and
     *     percentage
     * @return the steps performed and their durations
     */
    CompletionStage<List<Timing>> sync(
            ReplicaId primary,
            ReplicaId secondary,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progressListener);

    /**
     * Gives a mirror its next role, without interrupting the writes to its disks (safety rule 53).
     * For lockstep or a migration, it gets a QEMU. For {@link PairPurpose#MIRROR}, any QEMU loses
     * the ability to run the guest, but stays until {@link #awaitSync}, because the primary's
     * writes may still pass through it. That fails if a secondary has prepared its takeover.
     */
    CompletionStage<PairAddress> prepareConversion(VmAction.PrepareConversion command);

    /**
     * Does the primary's part of a conversion, after aborting any earlier one. Whatever the
     * outcome, every write that the guest confirms to a client still reaches the mirror.
     *
     * <ul>
     *   <li>Lockstep, migration: like {@link #sync}, but only the memory is copied.
     *   <li>A new mirror: it receives the disks, and the guest is left paused.
     *   <li>The recorded mirror: the guest runs, and writes directly to both storage daemons.
     * </ul>
     */
    CompletionStage<Void> convert(
            VmAction.StartConversion command, BiConsumer<SyncStage, Integer> progressListener);

    /**
     * Completes once {@code secondary} is in sync with its primary and this server has durably
     * marked its disk copies as complete. The operation has no timeout, and fails if the replica
     * stops being a secondary. Call this method only after the primary's server has reported the
     * sync as complete, because a mirror cannot detect completion by itself.
     */
    CompletionStage<Void> awaitSync(ReplicaId secondary, ReplicaId primary);

    /**
     * Dissolves the pair so that {@code winner} continues alone. If the winner is the primary, it
     * drops its secondary. If the winner is the secondary, it is promoted. The caller need not
     * specify the winner's role or whether the sync had completed.
     *
     * <p>The operation requires a valid lease. It completes when the guest is running alone with
     * its output unblocked. Repeated calls return the same result.
     *
     * @return the steps performed and their durations
     */
    CompletionStage<List<Timing>> goSolo(ReplicaId winner, ReplicaId loser);

    /**
     * Switches the guest from its outdated local disks to its mirror's disks. The switch is
     * transparent to the guest. The local disks are left untouched, even if they still work. A
     * {@link #sync} that is migrating the guest to the mirror's server is aborted. Repeated calls
     * return the same result.
     */
    CompletionStage<Void> borrowDisks(ReplicaId primary, ReplicaId mirror);

    /**
     * Handles the loss of heartbeats from the peer's node. In lockstep, the replica's network
     * output is blocked until {@link #goSolo} is called (safety rule 23), and a secondary also
     * prepares to take over. This method is thread-safe.
     *
     * @return whether the peer counts as lost. The result is false for a mirror, because mirroring
     *     needs only the remote storage daemon, which the primary's server monitors directly
     */
    boolean onPeerSilent(ReplicaId replica);

    /** Briefly holds a lockstep primary's checkpoints, and calls back once none is in progress. */
    void holdCheckpoints(ReplicaId primary, Runnable onHeld);

    /** Records that the VM's coordinator has polled this replica. This method is thread-safe. */
    void onCoordinatorContact(ReplicaId replica);

    /**
     * Notifies the hypervisor that the journal now records the pair as being in lockstep. The
     * hypervisor retains this fact across a restart of the node process. This method is
     * thread-safe.
     */
    void onLockstepCommitted(ReplicaId replica, ReplicaId peer);

    /**
     * Returns whether the replica is paused because it has no lease. This method is thread-safe.
     */
    boolean isPaused(ReplicaId replica);

    /**
     * Returns whether the replica has lost its lockstep peer, but may not win because of its own
     * disk (safety rule 47). This method is thread-safe.
     */
    boolean isClaimingOnFaultyDisk(ReplicaId replica);

    /**
     * Returns whether the local replica vouches for its peer, that is, confirms that the pair is
     * intact (safety rule 14). The pair is intact if the replicas are connected and in lockstep,
     * the journal records them as being in lockstep, and there is no sign that the peer has failed.
     * This method is thread-safe.
     */
    boolean vouchesFor(ReplicaId replica, ReplicaId peer);

    /**
     * Extends the watchdog deadline of a single replica after its peer has vouched for it (compare
     * {@link Replicas#extendDeadline}). This has an effect only while the replica also vouches for
     * the peer. A lease from the quorum is still required to start a replica or to continue alone.
     * This method is thread-safe.
     */
    void onVouchedByPeer(ReplicaId replica, ReplicaId peer, long deadline);

    /**
     * Prepares for a restart of this node process. Each replica that currently vouches for its peer
     * is allowed to outlive its lease by the grace period (see {@link
     * dev.belay.model.LeaseTerms#NODE_RESTART_GRACE}). This keeps the VM running even if the peer's
     * node restarts at the same time. The replica's network output is still blocked when the lease
     * expires.
     *
     * <p>Only replicas of the given server incarnation are affected. This method blocks for up to a
     * second.
     */
    void keepAliveForNodeRestart(Incarnation incarnation, Duration gracePeriod);

    /**
     * Returns whether the replica is still within a grace period that the previous node process
     * started with {@link #keepAliveForNodeRestart}. This method is thread-safe.
     */
    boolean isInRestartGracePeriod(ReplicaId replica);
}
