package dev.belay.replica;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.DiskJob;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Starts and stops the replicas (VM processes) on this server. A watchdog process pauses or kills
 * each replica when the server's lease expires, unless the replica's peer confirms that lockstep is
 * intact (safety rule 14). A {@link ReplicaId} consists of the VM, an epoch (instance number), the
 * server and its incarnation (generation number).
 *
 * <p>All methods are idempotent per VM and epoch, do not block unless stated otherwise, and fail
 * with {@link HypervisorException}. Replicas outlive the node process, and {@link #reattach} finds
 * them again.
 */
public interface Replicas {
    /**
     * Starts a replica's storage daemon, watchdog and QEMU. The watchdog's deadline comes from the
     * latest lease grant. The stage completes when the guest's CPUs are running. If the replica is
     * already running, its status is returned. Any older replica of the VM on this server is killed
     * first, and its disk exports are closed. A valid lease for the incarnation is required (safety
     * rule 11).
     *
     * @param diskHistory determines how mirrored disks are handled. They are created if the guest
     *     has never run; otherwise the start fails if a disk is missing. Disks that belong to an
     *     earlier VM of the same name are moved aside
     */
    CompletionStage<ReplicaStatus> start(ReplicaId replicaId, VmSpec spec, DiskHistory diskHistory);

    /**
     * Stops all replicas of the VM up to the given epoch, if there are any. The stage completes
     * when their processes have exited, their exports are closed and their tap devices are removed.
     *
     * @return a user-facing explanation if a guest did not shut down and had to be killed
     */
    CompletionStage<Optional<String>> stop(VmName vm, Epoch maxEpoch, StopMode mode);

    /**
     * Finds the replicas that an earlier node process started, including any that have since
     * exited.
     */
    CompletionStage<List<ReplicaStatus>> reattach();

    /** Kills all processes that Belay has started on this server and closes all exports. */
    CompletionStage<Void> killAll();

    /**
     * Moves all local mirrored disks aside so that no VM uses them automatically. Call this method
     * if the disks come from an earlier cluster. The current journal has no record of which server
     * holds the newest copy of such a disk.
     */
    CompletionStage<Void> archivePreviousClusterDisks();

    /**
     * Marks all local mirrored disks as outdated. No VM starts from them until they have been
     * resynced from a newer copy. Call this method if this machine was rolled back to an earlier
     * state.
     */
    CompletionStage<Void> invalidateDisks();

    /**
     * Flushes the local disk copies and records that they are intact, so that they need only an
     * incremental resync after the next boot. This method is called during machine shutdown, after
     * all replicas have stopped.
     */
    CompletionStage<Void> flushDiskCopies();

    List<ReplicaStatus> runningReplicas();

    /** Returns a running guest's problem, such as a reboot loop. This method may read a file. */
    Optional<GuestProblem> guestProblem(ReplicaId replica);

    /**
     * Inserts ISOs into a guest's CD drives, unless they are already inserted. The guest must have
     * no second replica. This method is called repeatedly and returns immediately; {@link
     * #guestProblem} reports failures.
     */
    void insertIsos(ReplicaId replica, List<CdromSpec> drives);

    /** Moves the replica's NICs to these bridges and VLANs, in the background. It is idempotent. */
    void reconnectNics(ReplicaId replica, List<NicSpec> nics);

    /**
     * Applies a lease grant to all replicas of the incarnation. They may run and send network
     * output until {@code deadline} (nanoseconds on CLOCK_BOOTTIME). This method is called on the
     * lease renewal thread and must return quickly.
     */
    void extendDeadline(Incarnation incarnation, long deadline);

    /**
     * Lets a replica run and send without a lease, until it next finishes a sync (safety rule 34).
     * Does nothing if it has already finished syncing a peer with an epoch above {@code
     * lastEndedPeer}. This method is called repeatedly and returns immediately.
     */
    void exemptFromLease(ReplicaId replica, Epoch lastEndedPeer);

    /**
     * Pauses the guests and blocks their network output until the next {@link #extendDeadline}. A
     * guest that cannot pause, such as a Xen guest, only has its output blocked.
     *
     * <p>Call this thread-safe method when earlier lease grants can no longer be trusted.
     */
    void pauseAll();

    /**
     * Sets the single listener for replica events. The listener may be called on any thread, and
     * must be set before any other method is called.
     */
    void setListener(Consumer<ReplicaEvent> listener);

    /**
     * Grows a guest's disks to at least the given sizes. The guest must have no second replica. If
     * the disks cannot grow at present, the stage fails and {@link #guestProblem} reports the
     * reason.
     */
    CompletionStage<Void> growDisks(ReplicaId replica, List<DiskSpec> disks);

    /** Adds devices to a guest. The stage fails if the result is not known yet. */
    CompletionStage<VmInput.DevicesPlugged> plugDevices(VmAction.PlugDevices request);

    /**
     * Returns whether a job of the same kind as {@code job} is reading the VM's disks on this
     * server.
     */
    boolean isDiskJobRunning(DiskJob job);

    /**
     * Aborts a pending {@link #start} that is copying or merging a disk, or is waiting in the queue
     * for such work.
     */
    void cancelDiskCopy(ReplicaId replicaId);
}
