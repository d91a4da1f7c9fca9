package dev.belay.replica;

import dev.belay.cluster.QemuBuilds;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.status.Concern;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * What can be seen of this server: what it can run, its disks, and what its guests say and cost.
 */
public interface ServerInspector {
    /**
     * What the server lacks to run anything at all (QEMU missing, say), in sentences for the
     * operator; empty when fit.
     */
    List<String> problems();

    /** What the server runs VMs with, as far as that is known by now. Quick; any thread. */
    Optional<QemuInfo> qemu();

    QemuBuilds qemuBuilds();

    ImageStore images();

    /** Whether this spec can run on this server now. */
    CompletionStage<EligibilityReport> eligibilityOf(VmSpec spec);

    /**
     * The problems of {@link #eligibilityOf}, for somebody who asks all the time: what only a program can see
     * may be some minutes old.
     */
    CompletionStage<List<String>> recheckEligibility(VmSpec spec);

    /** The files of mirrored disks on this server, also those that no VM has any more. */
    CompletionStage<List<DiskFile>> diskFiles();

    /** Removes a file for good. Fails when something that runs here uses it; done if it is gone. */
    CompletionStage<Void> remove(DiskFile file);

    /**
     * What a VM's guest wrote last to its console here, whether or not it still runs; empty:
     * nothing that is still there.
     */
    CompletionStage<Optional<ConsoleLog>> consoleLog(VmName vm);

    /**
     * Opens a door of a guest that runs here, and is no second copy. Fails with a sentence for
     * people when that cannot be.
     */
    CompletionStage<GuestChannel> open(VmName vm, GuestEndpoint endpoint);

    /**
     * Begins to save the mirrored disks of a VM on this server, as they are now. The line tells how
     * far it is. Fails with a sentence for people.
     */
    CompletionStage<GuestChannel> backUp(BackupJob job);

    /** What lockstep costs the VMs that run here first, as last measured; quick, any thread. */
    List<LockstepStatistics> lockstepStatistics();

    /**
     * How long the clock of a guest here has stood since its agent last set it. It is empty unless
     * that is a second or more and the agent has failed to mend it; quick, any thread.
     */
    Optional<Duration> clockLag(VmName vm);

    /**
     * How long those that {@link PairOperations#sync} copies from here will still take until they are
     * whole, as far as that is known; quick, any thread.
     */
    Map<VmName, Duration> remainingSyncTimes();

    /** Returns the progress of the copies that VMs on this server wait for. Quick; any thread. */
    Map<VmName, TransferProgress> transfers();

    /** Returns the problems that only this server knows about. Quick; any thread. */
    List<Concern> concerns(ServerName self);

    /**
     * Compares a running VM's disk copies. Ask the mirror or secondary first, which only prepares
     * and returns an empty line. The primary's line reports progress and the result.
     */
    CompletionStage<GuestChannel> verify(RunRight replica, boolean repair);

    BackupStore backups();

    /** Whether a backup, snapshot or resize is using this VM's disks here. */
    boolean hasRunningDiskJob(VmName vm);

    /** Reads the load counters of the server and its VMs into {@link #loadHistory}. Blocks. */
    void sampleLoad();

    LoadHistory loadHistory();

    /** The bridges that VMs can be attached to. */
    CompletionStage<List<String>> bridges();
}
