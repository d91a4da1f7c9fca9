package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.lockstep.ColoNicFilters;
import dev.belay.qemu.lockstep.DirtyTrackingWorkaround;
import dev.belay.qemu.lockstep.Ipv6HoldFilter;
import dev.belay.qemu.migration.MemoryCopy;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Establishes lockstep by copying the primary's disks and memory to the secondary. In lockstep,
 * QEMU's COLO runs the same guest on both servers. Until the last step, the guest keeps running and
 * reads from its local disks. {@link PrimaryDetacher#detach} undoes a partial sync. All methods
 * block.
 */
public final class LockstepSync {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(5);

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final PairAddress peerAddress;
    private final Epoch secondaryEpoch;
    private final ColoNicFilters nicFilters;
    private final Ipv6HoldFilter ipv6HoldFilter;
    private final int diskCount;
    private final DiskSyncJobs diskSync;
    private final MemoryCopy memoryCopy;
    private final DirtyTrackingWorkaround dirtyTrackingWorkaround;
    private final Runnable throwIfAborted;
    private final SyncContext context;

    public LockstepSync(
            QemuSettings settings,
            PairMember member,
            Runnable throwIfAborted,
            SyncContext context) {
        var replica = member.replica();
        var state = member.state();
        this.ipv6HoldFilter = member.ipv6HoldFilter();
        this.settings = settings;
        this.manifest = replica.manifest();
        this.qmp = member.qmp();
        this.peerAddress = state.secondaryAddress();
        this.secondaryEpoch = state.peer().epoch();
        this.nicFilters =
                new ColoNicFilters(
                        qmp, peerAddress, manifest.spec().nics().size(), replica.files());
        this.diskCount = manifest.spec().disks().size();
        this.memoryCopy = new MemoryCopy(qmp, peerAddress, "x-colo");
        this.dirtyTrackingWorkaround = new DirtyTrackingWorkaround(qmp);
        this.throwIfAborted = throwIfAborted;
        this.context = context;
        this.diskSync =
                new DiskSyncJobs(
                        settings,
                        manifest,
                        qmp,
                        secondaryEpoch,
                        manifest.spec().mirroredDiskIndexes(),
                        diskIndex -> PairQemuArguments.remoteNodeName(diskIndex, secondaryEpoch),
                        (diskIndex, node) ->
                                PairQemuArguments.secondaryDiskNode(node, diskIndex, peerAddress));
    }

    public List<Timing> run() throws IOException {
        var lapTimer = new LapTimer();
        long memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        var progress = newProgressTracker(SyncStage.DISKS, memoryBytes);
        diskSync.start(peerAddress, progress, throwIfAborted);
        lapTimer.lap(diskSync.awaitReady(progress, throwIfAborted));
        connectNics();
        prepareSwitchover();
        copyMemory();
        lapTimer.lap("copied the memory");
        enterLockstep();
        lapTimer.lap("paused the guest and established lockstep");
        return lapTimer.timings();
    }

    private void connectNics() throws IOException {
        nicFilters.connect();
        var connected =
                Await.until(
                        CONNECT_TIMEOUT,
                        () -> {
                            throwIfAbortedOrDiskSyncFailed();
                            return nicFilters.disconnectedChardevs().isEmpty();
                        });
        if (!connected) {
            throw new HypervisorException(
                    "the NIC filters cannot connect to the other server: "
                            + nicFilters.disconnectedChardevs(),
                    true);
        }
    }

    /**
     * Does as much setup as possible while the guest is running, to shorten the pause in the last
     * step.
     */
    private void prepareSwitchover() throws IOException {
        ipv6HoldFilter.start();
        nicFilters.prepare();
        dirtyTrackingWorkaround.detectEmulation();
    }

    private void copyMemory() {
        memoryCopy.copyUntilSwitchover(
                QmpClient.arguments()
                        .put(
                                "x-checkpoint-delay",
                                settings.pairs()
                                        .initialCheckpointDelay(manifest.spec())
                                        .toMillis()),
                newProgressTracker(SyncStage.MEMORY, 0),
                this::throwIfAbortedOrDiskSyncFailed);
    }

    private void throwIfAbortedOrDiskSyncFailed() {
        throwIfAborted.run();
        diskSync.checkStatus();
    }

    private SyncProgressTracker newProgressTracker(SyncStage stage, long laterStageBytes) {
        return new SyncProgressTracker(
                stage, settings.pairs().stallTimeout(), context, laterStageBytes);
    }

    /**
     * Switches to lockstep. The memory copy has left the guest paused, so it neither writes to its
     * disks nor sends packets.
     */
    private void enterLockstep() {
        context.reportProgress(SyncStage.LOCKSTEP, 0);
        // Activate the NIC filters first, because client packets reach the secondary only while
        // those filters are active.
        nicFilters.activate();
        diskSync.removeBitmaps();
        diskSync.finish();
        qmp.runAll(IntStream.range(0, diskCount).boxed().flatMap(this::diskReplicationCommands));
        context.reportProgress(SyncStage.LOCKSTEP, 50);
        throwIfAborted.run();
        dirtyTrackingWorkaround.rearmTracking();
        var established =
                memoryCopy.completeSwitchover(
                                "colo", settings.pairs().finalPauseTimeout(), throwIfAborted)
                        && Await.until(
                                settings.pairs().finalPauseTimeout(),
                                () -> {
                                    throwIfAborted.run();
                                    return qmp.runState().equals("running");
                                });
        if (!established) {
            throw new HypervisorException(
                    "lockstep was not established within "
                            + settings.pairs().finalPauseTimeout().toMillis()
                            + " ms; QEMU reports '"
                            + qmp.migrationStatus()
                            + "' and '"
                            + qmp.runState()
                            + "'",
                    true);
        }
        context.reportProgress(SyncStage.LOCKSTEP, 100);
    }

    private Stream<Command> diskReplicationCommands(int diskIndex) {
        var quorumNodeName = PairQemuArguments.quorumNodeName(diskIndex, secondaryEpoch);
        var blockNodes =
                manifest.spec().disks().get(diskIndex).isTpm()
                        ? Stream.of(
                                PairQemuArguments.quorumNode(
                                        diskIndex,
                                        secondaryEpoch,
                                        PairQemuArguments.remoteNodeName(
                                                diskIndex, secondaryEpoch)))
                        : Stream.of(
                                PairQemuArguments.replicationNode(diskIndex, secondaryEpoch),
                                PairQemuArguments.quorumNode(
                                        diskIndex,
                                        secondaryEpoch,
                                        PairQemuArguments.replicationNodeName(
                                                diskIndex, secondaryEpoch)));
        return Stream.of(
                        blockNodes.map(node -> new Command("blockdev-add", node)),
                        Stream.of(PairQmp.reopenCommand(diskIndex, quorumNodeName)),
                        RollingBitmaps.addBitmapCommands(quorumNodeName))
                .flatMap(commands -> commands);
    }
}
