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
import dev.belay.qemu.lockstep.HeldIpv6;
import dev.belay.qemu.migration.MemoryCopy;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairCommand;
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
    private final HeldIpv6 heldIpv6;
    private final int diskCount;
    private final DiskSyncJobs diskSync;
    private final MemoryCopy memoryCopy;
    private final DirtyTrackingWorkaround dirtyTrackingWorkaround;
    private final Runnable checkAborted;
    private final SyncContext context;

    public LockstepSync(
            QemuSettings settings, PairMember member, Runnable checkAborted, SyncContext context) {
        var replica = member.replica();
        var state = member.state();
        this.heldIpv6 = member.heldIpv6();
        this.settings = settings;
        this.manifest = replica.manifest();
        this.qmp = member.qmp();
        this.peerAddress = state.address();
        this.secondaryEpoch = state.peer().epoch();
        this.nicFilters =
                new ColoNicFilters(
                        qmp, peerAddress, manifest.spec().nics().size(), replica.files());
        this.diskCount = manifest.spec().disks().size();
        this.memoryCopy = new MemoryCopy(qmp, peerAddress, "x-colo");
        this.dirtyTrackingWorkaround = new DirtyTrackingWorkaround(qmp);
        this.checkAborted = checkAborted;
        this.context = context;
        this.diskSync =
                new DiskSyncJobs(
                        settings,
                        manifest,
                        qmp,
                        secondaryEpoch,
                        manifest.spec().mirroredDiskIndexes(),
                        diskIndex -> PairCommand.remoteNodeName(diskIndex, secondaryEpoch),
                        (diskIndex, node) -> PairCommand.remoteNode(node, diskIndex, peerAddress));
    }

    public List<Timing> run() throws IOException {
        var laps = new LapTimer();
        long memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        var progress = progressFor(SyncStage.DISKS, memoryBytes);
        diskSync.start(peerAddress, progress, checkAborted);
        laps.lap(diskSync.awaitReady(progress, checkAborted));
        connectNics();
        prepare();
        copyMemory();
        laps.lap("copied the memory");
        enterLockstep();
        laps.lap("paused the guest and established lockstep");
        return laps.timings();
    }

    private void connectNics() throws IOException {
        nicFilters.connect();
        var connected =
                Await.until(
                        CONNECT_TIMEOUT,
                        () -> {
                            checkHealthy();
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
     * Does as much setup as possible while the guest still runs, to shorten the pause in the last
     * step.
     */
    private void prepare() throws IOException {
        heldIpv6.start();
        nicFilters.prepare();
        dirtyTrackingWorkaround.detectEmulation();
    }

    private void copyMemory() {
        memoryCopy.run(
                QmpClient.arguments()
                        .put(
                                "x-checkpoint-delay",
                                settings.pairs()
                                        .initialCheckpointDelay(manifest.spec())
                                        .toMillis()),
                progressFor(SyncStage.MEMORY, 0),
                this::checkHealthy);
    }

    private void checkHealthy() {
        checkAborted.run();
        diskSync.check();
    }

    private SyncProgressTracker progressFor(SyncStage stage, long laterStageBytes) {
        return new SyncProgressTracker(
                stage, settings.pairs().stallTimeout(), context, laterStageBytes);
    }

    /**
     * Switches to lockstep. The guest is paused, so it neither writes to its disks nor sends
     * packets.
     */
    private void enterLockstep() {
        context.reportProgress(SyncStage.LOCKSTEP, 0);
        // Activate the filters first, because client packets that arrive before then never reach
        // the secondary.
        nicFilters.activate();
        diskSync.removeBitmaps();
        diskSync.finish();
        qmp.runAll(IntStream.range(0, diskCount).boxed().flatMap(this::replicateDiskCommands));
        context.reportProgress(SyncStage.LOCKSTEP, 50);
        checkAborted.run();
        dirtyTrackingWorkaround.rearmTracking();
        var established =
                memoryCopy.finish("colo", settings.pairs().joinTimeout(), checkAborted)
                        && Await.until(
                                settings.pairs().joinTimeout(),
                                () -> {
                                    checkAborted.run();
                                    return qmp.status().equals("running");
                                });
        if (!established) {
            throw new HypervisorException(
                    "lockstep was not established within "
                            + settings.pairs().joinTimeout().toMillis()
                            + " ms; QEMU reports '"
                            + qmp.migrationStatus()
                            + "' and '"
                            + qmp.status()
                            + "'",
                    true);
        }
        context.reportProgress(SyncStage.LOCKSTEP, 100);
    }

    private Stream<Command> replicateDiskCommands(int diskIndex) {
        var quorum = PairCommand.quorumNodeName(diskIndex, secondaryEpoch);
        var nodes =
                manifest.spec().disks().get(diskIndex).isTpm()
                        ? Stream.of(
                                PairCommand.quorumNode(
                                        diskIndex,
                                        secondaryEpoch,
                                        PairCommand.remoteNodeName(diskIndex, secondaryEpoch)))
                        : Stream.of(
                                PairCommand.replicationNode(diskIndex, secondaryEpoch),
                                PairCommand.quorumNode(
                                        diskIndex,
                                        secondaryEpoch,
                                        PairCommand.replicationNodeName(
                                                diskIndex, secondaryEpoch)));
        return Stream.of(
                        nodes.map(node -> new Command("blockdev-add", node)),
                        Stream.of(PairQmp.reopenCommand(diskIndex, quorum)),
                        RollingBitmaps.createCommands(quorum))
                .flatMap(commands -> commands);
    }
}
