package dev.belay.replica;

import dev.belay.cluster.version.QemuBuilds;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.StartReport;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.status.Concern;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** Provides access to this server's capabilities, disks, guest consoles and resource usage. */
public interface ServerInspector {
    /**
     * Returns the problems that prevent this server from running VMs at all, such as a missing
     * QEMU. Each is a message for the operator.
     */
    List<String> installationProblems();

    /**
     * Returns the server's QEMU details, if they are known yet. This method is thread-safe and does
     * not block.
     */
    Optional<QemuInfo> qemuInfo();

    QemuBuilds qemuBuilds();

    ImageStore images();

    /** Checks whether the VM can currently run on this server. */
    CompletionStage<EligibilityReport> eligibilityOf(VmSpec spec);

    /**
     * Returns the same problems as {@link #eligibilityOf}, but is cheap enough to poll. Results
     * that require an external program are cached for a few minutes.
     */
    CompletionStage<StartReport> recheckEligibility(VmSpec spec);

    CompletionStage<SharedDiskReport> inspectSharedDisks(SharedDiskProbe probe);

    /** Tells {@code belay doctor} which shared disks to check. This method blocks. */
    void publishSharedDisks(List<String> paths);

    /** Makes a new disk on shared storage. The returned channel reports progress. */
    CompletionStage<DataChannel> writeSharedDisk(SharedDiskCopy copy);

    /** Lists the files of mirrored disks on this server, including orphaned disks. */
    CompletionStage<List<DiskFile>> diskFiles();

    /** Checks whether the VM could start from this server's copy of its mirrored disks. */
    CompletionStage<DiskCopyStatus> inspectDiskCopy(VmName vm, DiskHistory history);

    /**
     * Deletes a disk file permanently. The operation fails if the file is in use, and succeeds if
     * it does not exist.
     */
    CompletionStage<Void> deleteDiskFile(DiskFile file);

    /**
     * Returns the latest console output that this server has for the VM, whether or not the VM is
     * still running.
     */
    CompletionStage<Optional<ConsoleLog>> consoleLog(VmName vm);

    /**
     * Opens a guest endpoint, such as the serial console. Endpoints are not available on the VM's
     * secondary server. A failure carries a user-facing message.
     */
    CompletionStage<DataChannel> openGuestEndpoint(VmName vm, GuestEndpoint endpoint);

    /**
     * Starts a point-in-time backup of a VM's disks. The returned channel reports progress. A
     * failure carries a user-facing message.
     */
    CompletionStage<DataChannel> backUp(BackupJob job);

    /**
     * Returns the latest statistics for each lockstep VM whose primary runs on this server. This
     * method is thread-safe and does not block.
     */
    List<LockstepStatistics> lockstepStatistics();

    /** Measures a running guest and the link, which takes about a second. */
    CompletionStage<LockstepForecast> forecastLockstep(LockstepForecast.Request request);

    /**
     * Returns how far a guest's clock has fallen behind since the guest agent last set it. A value
     * is present only if the lag is at least a second and the agent has failed to correct it. This
     * method is thread-safe and does not block.
     */
    Optional<Duration> clockLag(VmName vm);

    /**
     * Returns the estimated time left for each VM that is syncing to another server, where known.
     * This method is thread-safe and does not block.
     */
    Map<VmName, Duration> remainingSyncTimes();

    /**
     * Returns the progress of the copy operations that local VMs are waiting for. This method is
     * thread-safe and does not block.
     */
    Map<VmName, TransferProgress> transfers();

    /**
     * Returns the problems that are visible only on this server. This method is thread-safe and
     * does not block.
     */
    List<Concern> concerns(ServerName self);

    /**
     * Compares a running VM's two disk copies. Call this first on the server with the second copy,
     * where it only prepares the comparison and returns an empty channel. Then call it on the
     * primary server, whose channel reports progress and the result.
     */
    CompletionStage<DataChannel> verifyDiskCopies(
            ReplicaId replica, boolean repair, Optional<ComparisonRequest> request);

    /** Lets this server stamp its disk copies, and report on them. This method blocks. */
    void enableCopyChecks();

    BackupStore backups();

    IsolatedGuests isolatedGuests();

    SiteOperations sites();

    /** Returns whether a backup, snapshot or resize is using the VM's disks on this server. */
    boolean hasRunningDiskJob(VmName vm);

    /**
     * Reads the load counters of the server and its VMs into {@link #loadHistory}. This method
     * blocks.
     */
    void sampleLoad();

    LoadHistory loadHistory();

    /**
     * Probes a guest in the background. A failed check becomes the replica's problem.
     *
     * @param spec the VM's current specification, whose check can change while the guest runs
     * @param isExcused whether the cluster's state would explain a failed probe
     */
    void probeGuestHealth(
            VmSpec spec, BooleanSupplier isExcused, Consumer<VmInput.GuestCheckSeen> onResult);

    /** Lists the bridges that VMs can be attached to. */
    CompletionStage<List<String>> bridges();
}
