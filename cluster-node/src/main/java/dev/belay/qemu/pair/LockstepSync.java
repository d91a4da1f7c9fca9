package dev.belay.qemu.pair;

import dev.belay.decision.SyncStage;
import dev.belay.decision.VmInput.Timing;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.lockstep.DirtyTrackingWorkaround;
import dev.belay.qemu.lockstep.LockstepHandshake;
import dev.belay.qemu.lockstep.PageDeltas;
import dev.belay.qemu.lockstep.RelayFilters;
import dev.belay.qemu.lockstep.RelayProcess;
import dev.belay.qemu.migration.MemoryCopy;
import dev.belay.qemu.mirror.DiskSyncJobs;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.relay.RelayOptions;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.LocalRoute;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairQmp.Command;
import dev.belay.qemu.replication.SyncContext;
import dev.belay.qemu.replication.SyncProgressTracker;
import dev.belay.qemu.runtime.Manifest;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/**
 * Establishes lockstep by copying the primary's memory to the secondary, and its disks too unless
 * the secondary is the VM's mirror. In lockstep, QEMU's COLO runs the same guest on both servers.
 * Until the last step, the guest keeps running and reads from its local disks. {@link
 * PrimaryDetacher} undoes a partial sync. All methods block.
 */
public final class LockstepSync {
    /** With this delay, QEMU nearly always has a request pending, which the relay withholds. */
    private static final int REQUEST_DELAY_MILLIS = 10;

    private final QemuSettings settings;
    private final Replica replica;
    private final Manifest manifest;
    private final PairQmp qmp;
    private final ReplicaId secondary;
    private final PairAddress peerAddress;
    private final Epoch secondaryEpoch;
    private final RelayFilters nicFilters;
    private final RelayProcess relay;
    private final int diskCount;
    private final MemoryCopy memoryCopy;
    private final DirtyTrackingWorkaround dirtyTrackingWorkaround;
    private final Runnable throwIfAborted;
    private final SyncContext context;
    private final LapTimer lapTimer = new LapTimer();

    public LockstepSync(
            QemuSettings settings,
            PairMember member,
            PairAddress peerAddress,
            Runnable throwIfAborted,
            SyncContext context)
            throws IOException {
        this.settings = settings;
        this.replica = member.replica();
        this.relay = member.relay();
        this.manifest = replica.manifest();
        this.qmp = member.qmp();
        this.peerAddress = peerAddress;
        this.secondary = member.state().peer();
        this.secondaryEpoch = secondary.epoch();
        this.nicFilters = new RelayFilters(qmp, manifest.spec().nics().size());
        this.diskCount = manifest.spec().disks().size();
        this.memoryCopy =
                MemoryCopy.forLockstep(
                        settings,
                        replica,
                        qmp,
                        relay.files().migrationSocket(),
                        PageDeltas.cacheBytes(replica));
        this.dirtyTrackingWorkaround = new DirtyTrackingWorkaround(qmp);
        this.throwIfAborted = throwIfAborted;
        this.context = context;
    }

    /** Syncs a secondary that has no usable disks until it is in lockstep. */
    public List<Timing> syncDisksAndMemory() throws IOException {
        // The initial sync has its own connections, so that its data need not pass the relay.
        IntFunction<String> syncNodeName =
                diskIndex -> PairQemuArguments.initialSyncNodeName(diskIndex, secondaryEpoch);
        IntFunction<String> remoteNodeName =
                diskIndex -> PairQemuArguments.remoteNodeName(diskIndex, secondaryEpoch);
        var diskSync =
                new DiskSyncJobs(
                        settings,
                        replica,
                        qmp,
                        secondary,
                        manifest.spec().mirroredDiskIndexes(),
                        syncNodeName,
                        (diskIndex, node) ->
                                PairQemuArguments.secondaryDiskNode(node, diskIndex, peerAddress));
        var progress =
                newProgressTracker(SyncStage.DISKS, manifest.spec().memoryMiB() * QemuImg.MIB);
        requestHandshake();
        diskSync.start(peerAddress, progress, throwIfAborted);
        lapTimer.lap(diskSync.awaitReady(progress, throwIfAborted));
        new LocalRoute(settings, replica, qmp, secondaryEpoch).useRingIfPossible();
        startRelay();
        connect(remoteNodeName);
        copyMemory(() -> {
            throwIfAborted.run();
            diskSync.checkStatus();
        });
        diskSync.removeBitmaps();
        diskSync.finish();
        for (var diskIndex = 0; diskIndex < diskCount; diskIndex++) {
            var quorumNode = PairQemuArguments.quorumNodeName(diskIndex, secondaryEpoch);
            qmp.runAll(
                    Stream.concat(
                            Stream.of(
                                    new Command(
                                            "blockdev-add",
                                            PairQemuArguments.quorumNode(
                                                    diskIndex,
                                                    secondaryEpoch,
                                                    topOfConnection(diskIndex, remoteNodeName))),
                                    PairQmp.reopenCommand(diskIndex, quorumNode)),
                            RollingBitmaps.addBitmapCommands(quorumNode)));
        }
        enterLockstep(throwIfAborted);
        qmp.deleteBlockNodes(IntStream.range(0, diskCount).mapToObj(syncNodeName).toList());
        return lapTimer.timings();
    }

    /**
     * Syncs a secondary whose disks are the VM's mirror, and receive every write meanwhile.
     *
     * @param becomePrimary records the new role, before the first write can pass the relay
     * @param throwIfAbortedAsPrimary replaces the check for an abort from then on
     */
    public List<Timing> syncMemory(Await.Step becomePrimary, Runnable throwIfAbortedAsPrimary)
            throws IOException {
        IntFunction<String> remoteNodeName =
                diskIndex -> PairQemuArguments.secondaryNodeName(diskIndex, secondaryEpoch);
        var disks = new MirroredDisks(settings, manifest, qmp, secondaryEpoch);
        Await.runConcurrently(this::requestHandshake, this::startRelay);
        connect(remoteNodeName);
        var switchCommands =
                disks.prepareSwitchToSecondary(
                        diskIndex -> topOfConnection(diskIndex, remoteNodeName));
        copyMemory(throwIfAborted);
        throwIfAborted.run();
        becomePrimary.run();
        replica.tpmSaver().runWithSavingPaused(() -> qmp.runAll(switchCommands.stream()));
        enterLockstep(throwIfAbortedAsPrimary);
        disks.closeDirectConnections();
        return lapTimer.timings();
    }

    private void requestHandshake() {
        LockstepHandshake.request(
                peerAddress.host(),
                peerAddress.relay().orElseThrow().handshake(),
                settings.pairs().stallTimeout(),
                throwIfAborted);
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
                        // A confined relay cannot resolve names.
                        InetAddress.getByName(peerAddress.host()).getHostAddress(),
                        peerAddress.migrationPort(),
                        peerAddress.nbdPort(),
                        peerAddress.relay().orElseThrow().nics().stream()
                                .map(nic ->
                                        new RelayOptions.SecondaryNic(
                                                nic.input(), nic.output(), nic.marker()))
                                .toList()),
                RelayProcess.confinementCommand(settings, replica),
                throwIfAborted);
    }

    private void connect(IntFunction<String> remoteNodeName) {
        nicFilters.connect(relay.files());
        qmp.runAll(
                IntStream.range(0, diskCount)
                        .boxed()
                        .flatMap(diskIndex ->
                                connectionNodes(diskIndex, remoteNodeName.apply(diskIndex)))
                        .map(node -> new Command("blockdev-add", node)));
        dirtyTrackingWorkaround.detectEmulation();
        lapTimer.lap("started the relay");
    }

    /**
     * The TPM's disk bypasses the relay. It is written even during a checkpoint, and holding half
     * of such a request would block the secondary.
     */
    private Stream<ObjectNode> connectionNodes(int diskIndex, String name) {
        var node = PairQemuArguments.secondaryDiskNode(name, diskIndex, peerAddress);
        if (isTpm(diskIndex)) {
            return Stream.of(node);
        }
        node.putObject("server")
                .put("type", "unix")
                .put("path", relay.files().diskSocket().toString());
        return Stream.of(node, PairQemuArguments.replicationNode(diskIndex, secondaryEpoch, name));
    }

    private String topOfConnection(int diskIndex, IntFunction<String> remoteNodeName) {
        return isTpm(diskIndex)
                ? remoteNodeName.apply(diskIndex)
                : PairQemuArguments.replicationNodeName(diskIndex, secondaryEpoch);
    }

    private boolean isTpm(int diskIndex) {
        return manifest.spec().disks().get(diskIndex).isTpm();
    }

    static ObjectNode requestDelay() {
        return QmpClient.arguments().put("x-checkpoint-delay", REQUEST_DELAY_MILLIS);
    }

    /** Leaves the guest paused, so that it neither writes to its disks nor sends packets. */
    private void copyMemory(Runnable checkAborted) {
        memoryCopy.copyUntilSwitchover(
                requestDelay(), newProgressTracker(SyncStage.MEMORY, 0), checkAborted);
        lapTimer.lap("copied the memory");
        context.reportProgress(SyncStage.LOCKSTEP, 0);
        // Activate the NIC filters first, because client packets reach the secondary only while
        // those filters are active.
        nicFilters.startCapturing();
    }

    private SyncProgressTracker newProgressTracker(SyncStage stage, long laterStageBytes) {
        return new SyncProgressTracker(
                stage, settings.pairs().stallTimeout(), context, laterStageBytes);
    }

    private void enterLockstep(Runnable checkAborted) {
        context.reportProgress(SyncStage.LOCKSTEP, 50);
        checkAborted.run();
        dirtyTrackingWorkaround.rearmTracking();
        memoryCopy.completeSwitchover("colo", checkAborted);
        context.reportProgress(SyncStage.LOCKSTEP, 100);
        lapTimer.lap("paused the guest and established lockstep");
    }
}
