package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.lockstep.DirtyTrackingWorkaround;
import dev.belay.qemu.lockstep.LockstepHandshake;
import dev.belay.qemu.lockstep.RelayFilters;
import dev.belay.qemu.lockstep.RelayProcess;
import dev.belay.qemu.migration.MemoryCopy;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.relay.RelayOptions;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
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
    /** With this delay, QEMU nearly always has a request pending, which the relay withholds. */
    private static final int REQUEST_DELAY_MILLIS = 10;

    private final QemuSettings settings;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final PairAddress peerAddress;
    private final Epoch secondaryEpoch;
    private final RelayFilters nicFilters;
    private final RelayProcess relay;
    private final int diskCount;
    private final DiskSyncJobs diskSync;
    private final int handshakePort;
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
        this.relay = member.relay();
        this.settings = settings;
        this.manifest = replica.manifest();
        this.qmp = member.qmp();
        this.peerAddress = state.secondaryAddress();
        this.secondaryEpoch = state.peer().epoch();
        this.nicFilters = new RelayFilters(qmp, manifest.spec().nics().size());
        this.diskCount = manifest.spec().disks().size();
        this.handshakePort = peerAddress.relay().orElseThrow().handshake();
        this.memoryCopy =
                new MemoryCopy(qmp, "unix:" + relay.files().migrationSocket(), "x-colo", true);
        this.dirtyTrackingWorkaround = new DirtyTrackingWorkaround(qmp);
        this.throwIfAborted = throwIfAborted;
        this.context = context;
        this.diskSync =
                new DiskSyncJobs(
                        settings,
                        member.replica(),
                        qmp,
                        member.state().peer(),
                        manifest.spec().mirroredDiskIndexes(),
                        this::initialSyncNodeName,
                        (diskIndex, node) ->
                                PairQemuArguments.secondaryDiskNode(node, diskIndex, peerAddress));
    }

    public List<Timing> run() throws IOException {
        var lapTimer = new LapTimer();
        long memoryBytes = manifest.spec().memoryMiB() * QemuImg.MIB;
        var progress = newProgressTracker(SyncStage.DISKS, memoryBytes);
        LockstepHandshake.request(
                peerAddress.host(), handshakePort, settings.pairs().stallTimeout(), throwIfAborted);
        diskSync.start(peerAddress, progress, throwIfAborted);
        lapTimer.lap(diskSync.awaitReady(progress, throwIfAborted));
        startRelay();
        nicFilters.connect(relay.files());
        qmp.runAll(IntStream.range(0, diskCount).mapToObj(this::connectDiskCommand));
        dirtyTrackingWorkaround.detectEmulation();
        copyMemory();
        lapTimer.lap("copied the memory");
        enterLockstep();
        lapTimer.lap("paused the guest and established lockstep");
        qmp.deleteBlockNodes(
                IntStream.range(0, diskCount).mapToObj(this::initialSyncNodeName).toList());
        return lapTimer.timings();
    }

    /** The initial sync has its own connections, so that its data need not pass the relay. */
    private String initialSyncNodeName(int diskIndex) {
        return PairQemuArguments.initialSyncNodeName(diskIndex, secondaryEpoch);
    }

    private void startRelay() throws IOException {
        var spec = manifest.spec();
        relay.start(
                new RelayOptions(
                        relay.files(),
                        manifest.qemu().orElseThrow().program().pid(),
                        qmp.hasObject(PairQemuArguments.rewriterId(0)),
                        settings.pairs().initialCheckpointDelay(spec),
                        settings.pairs().checkpointInterval(spec),
                        peerAddress.host(),
                        peerAddress.migrationPort(),
                        peerAddress.nbdPort(),
                        peerAddress.relay().orElseThrow().nics().stream()
                                .map(nic ->
                                        new RelayOptions.SecondaryNic(
                                                nic.input(), nic.output(), nic.marker()))
                                .toList()),
                throwIfAborted);
    }

    /**
     * The TPM's disk bypasses the relay. It is written even during a checkpoint, and holding half
     * of such a request would block the secondary.
     */
    private Command connectDiskCommand(int diskIndex) {
        var node =
                PairQemuArguments.secondaryDiskNode(
                        PairQemuArguments.remoteNodeName(diskIndex, secondaryEpoch),
                        diskIndex,
                        peerAddress);
        if (!manifest.spec().disks().get(diskIndex).isTpm()) {
            node.putObject("server")
                    .put("type", "unix")
                    .put("path", relay.files().diskSocket().toString());
        }
        return new Command("blockdev-add", node);
    }

    static ObjectNode requestDelay() {
        return QmpClient.arguments().put("x-checkpoint-delay", REQUEST_DELAY_MILLIS);
    }

    private void copyMemory() {
        memoryCopy.copyUntilSwitchover(
                requestDelay(),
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
        nicFilters.startCapturing();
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
