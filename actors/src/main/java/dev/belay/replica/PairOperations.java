package dev.belay.replica;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;

/**
 * Hypervisor operations on a pair. A pair consists of a VM's replica (process) on this server and
 * its peer on another server. The primary runs the guest. The secondary runs the same guest in
 * lockstep, mirrors its disks, or is a migration target. Each replica is identified by its {@link
 * ReplicaId}.
 *
 * <p>See {@link Replicas} for leases, watchdogs and epochs. As in that interface, all methods are
 * idempotent, do not block unless stated otherwise, and fail with {@link HypervisorException}.
 */
public interface PairOperations {
    /**
     * Starts a secondary, which then waits for its primary. The secondary consists of a storage
     * daemon, a QEMU that accepts a migration, and a watchdog whose deadline comes from the latest
     * lease grant. Its network output stays blocked. Its disk copies are invalid until the sync has
     * rewritten them. Older instances of the VM on this server are terminated first, as in {@link
     * Replicas#start}. Repeated calls return the same address while the secondary is alive.
     *
     * <p>A mirror has no QEMU, only a storage daemon with copies of the mirrored disks. A secondary
     * does not open shared disks until it is told to take over from the primary.
     */
    CompletionStage<PairAddress> prepareSecondary(
            ReplicaId secondary,
            ReplicaId primary,
            PairPurpose purpose,
            VmSpec spec,
            DiskHistory diskHistory);

    /**
     * Syncs the prepared {@code secondary} from the {@code primary} while the guest runs. The
     * secondary's purpose determines when the stage completes:
     *
     * <ul>
     *   <li>Lockstep: both replicas are in lockstep and the guest is running.
     *   <li>Mirror: each write reaches both servers before it is acknowledged to the guest.
     *   <li>Migration: the secondary has the complete guest, which is paused on both servers. If
     *       the guest was already using the secondary's disks, it never runs on this server again.
     * </ul>
     *
     * <p>After a failure the primary runs alone again, unless the exception is marked with {@link
     * HypervisorException#withRollbackFailed}. Repeated calls return the same result.
     *
     * @param progressListener called on any thread, at most once for each stage and percentage
     * @return the steps performed and their durations
     */
    CompletionStage<List<Timing>> sync(
            ReplicaId primary,
            ReplicaId secondary,
            PairAddress address,
            BiConsumer<SyncStage, Integer> progressListener);

    /**
     * Returns a stage that completes once {@code secondary} is in lockstep with its primary and
     * this server has durably marked its disk copies as complete. The stage has no timeout, and
     * fails if the replica stops being a secondary. Call this method only after the primary's
     * server has reported the sync as complete, because a mirror cannot detect completion by
     * itself.
     */
    CompletionStage<Void> awaitSync(ReplicaId secondary, ReplicaId primary);

    /**
     * Dissolves the pair so that {@code winner} continues alone: a primary drops its secondary, and
     * a secondary is promoted. The hypervisor determines which case applies and whether the sync
     * had completed. The stage completes when the guest is running standalone with its output
     * unblocked. A valid lease is required. Repeated calls return the same result.
     *
     * @return the steps performed and their durations
     */
    CompletionStage<List<Timing>> goSolo(ReplicaId winner, ReplicaId loser);

    /**
     * Transparently switches the guest to its mirror's disks because the local disks are outdated.
     * The local disks are left untouched, whether or not they respond. A {@link #sync} that is
     * migrating the guest to the mirror's server is aborted. Repeated calls return the same result.
     */
    CompletionStage<Void> borrowDisks(ReplicaId primary, ReplicaId mirror);

    /**
     * Triggers an immediate checkpoint, which copies the primary's state to the secondary. The
     * stage fails if the two replicas are not in lockstep or the checkpoint takes more than about a
     * second.
     */
    CompletionStage<Void> forceCheckpoint(ReplicaId primary, ReplicaId secondary);

    /**
     * Handles the loss of heartbeats from the peer's node. The replica's network output is blocked
     * until {@link #goSolo} is called (safety.md 23). If the replica is a secondary, it also
     * prepares to take over. This method is thread-safe.
     *
     * @return whether the peer counts as lost. The result is false for a mirror, because mirroring
     *     needs only the remote storage daemon, and this server monitors that daemon directly
     */
    boolean onPeerSilent(ReplicaId replica);

    /**
     * Applies the VM's protection level. Lockstep can compare only some kinds of network traffic
     * between the two replicas. All other output is blocked if the level is SYSTEM or the replica
     * is part of a pair (safety.md 23). This method is thread-safe.
     */
    void setProtectionLevel(ReplicaId replica, ProtectionLevel level);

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
     * Returns whether the local replica vouches for its peer, that is, confirms that the pair is
     * intact (safety.md 14). The two replicas must be connected and in lockstep, lockstep must be
     * committed to the journal, and there must be no sign that the peer has failed. This method is
     * thread-safe.
     */
    boolean vouchesFor(ReplicaId replica, ReplicaId peer);

    /**
     * Extends the deadline of a single replica after its peer has vouched for it (compare {@link
     * Replicas#extendDeadline}). This has an effect only while the replica also vouches for the
     * peer. A lease from the quorum is still required to start a replica or to continue alone. This
     * method is thread-safe.
     */
    void onVouchedByPeer(ReplicaId replica, ReplicaId peer, long deadline);

    /**
     * Prepares for a restart of the node process, during which the peer's node may restart too.
     * Each replica that currently vouches for its peer may then outlive its lease by the grace
     * period. Its network output is still blocked when the lease expires (see {@link
     * dev.belay.model.LeaseTerms#NODE_RESTART_GRACE}). Only replicas of the given server
     * incarnation are affected. This method blocks for up to a second.
     */
    void keepAliveForNodeRestart(Incarnation incarnation, Duration gracePeriod);

    /**
     * Returns whether the previous node process called {@link #keepAliveForNodeRestart} and that
     * extension is still in effect. This method is thread-safe.
     */
    boolean isInRestartGracePeriod(ReplicaId replica);
}
