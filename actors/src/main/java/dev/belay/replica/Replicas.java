package dev.belay.replica;

import dev.belay.decision.DiskJob;
import dev.belay.decision.DiskHistory;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;

/**
 * Runs replicas on this server: starts and ends them, and has them live by its lease. Every call is
 * idempotent by (vm, epoch), never blocks its caller and fails with {@link HypervisorException}
 * when it could not be done. Replicas outlive this process and are found again by {@link #reattach}.
 */
public interface Replicas {
    /**
     * Starts the replica: storage daemon, leash armed with the newest grant, QEMU; done when the
     * guest's CPUs run. A repeat for a running (vm, epoch) answers its status. An older epoch of
     * the VM that still runs here is killed and its exports closed first. Refused without a live
     * lease for the right's incarnation (safety.md 11).
     *
     * @param diskHistory before its guest ran for the first time mirrored disks are made; afterwards it is
     *     refused where one is missing. What an earlier VM of that name left here is set aside
     */
    CompletionStage<ReplicaStatus> start(RunRight runRight, VmSpec spec, DiskHistory diskHistory);

    /**
     * Ends every replica of the VM with an epoch up to {@code maxEpoch}; done when their processes are
     * gone, their exports closed and their taps removed. Done at once if nothing is there.
     *
     * @return that a guest which was asked had to be killed, and why; for people
     */
    CompletionStage<Optional<String>> stop(VmName vm, Epoch maxEpoch, StopMode mode);

    /**
     * Finds the replicas that an earlier process of this node left running, with those that ended
     * meanwhile.
     */
    CompletionStage<List<ReplicaStatus>> reattach();

    /**
     * Kills everything that Belay ever started here and closes all exports; done when it is all
     * gone.
     */
    CompletionStage<Void> killAll();

    /**
     * Sets aside all mirrored disks that lie here: they are of VMs of an earlier cluster, and the
     * journal cannot tell whose copy of them is the newest. No VM takes them by itself then.
     */
    CompletionStage<Void> moveDisksAside();

    /**
     * This machine was set back to an earlier state: mirrored disks that lie here are older than
     * the journal knows. No VM starts from them, until they are filled anew from a newer copy.
     */
    CompletionStage<Void> invalidateDisks();

    /**
     * Nothing runs here any more, and the machine is shut down: copies of disks that VMs left here
     * count after its next boot, too, so that only what changes meanwhile has to be copied.
     */
    CompletionStage<Void> preserveDiskCopies();

    /** All that run now. */
    List<ReplicaStatus> runningReplicas();

    /**
     * What is wrong with the guest of a replica that runs, as far as that is seen from outside: it
     * restarts itself again and again, say. For people. May read a file.
     */
    Optional<String> guestProblem(RunRight replica);

    /**
     * Puts these media into the CD drives of a guest that runs here alone, unless they are there.
     * Said again and again. Returns at once; {@link #guestProblem} tells of a medium that stays out.
     */
    void insertIsos(RunRight replica, List<CdromSpec> drives);

    /**
     * A lease was granted: extends the leashes and opens the output of that incarnation's replicas
     * until {@code deadline}, in nanoseconds of CLOCK_BOOTTIME. Called from the lease keeper's
     * thread; quick.
     */
    void extendDeadline(Incarnation incarnation, long deadline);

    /**
     * Nobody knows any more how long the leases last that were granted so far: all guests are muted
     * and stand until {@link #extendDeadline} is called again. One with a shared disk, which would be
     * killed for that, only is muted. Any thread; quick.
     */
    void pauseAll();

    /**
     * News of replicas go to {@code listener}, any thread. One observer; set before anything else.
     */
    void setListener(Consumer<ReplicaEvent> listener);

    /**
     * Grows the disks of a guest that runs here alone to at least these sizes. Fails if that is not
     * possible now; {@link #guestProblem} tells why.
     */
    CompletionStage<Void> growDisks(RunRight replica, List<DiskSpec> disks);

    /** Whether a job of this kind is reading that VM's disks here. Returns at once. */
    boolean isJobRunning(DiskJob job);

    /** Makes a start fail if it copies or merges a disk, or is queued for that. Returns at once. */
    void cancelCopy(RunRight runRight);
}
