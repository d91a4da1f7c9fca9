package dev.belay.qemu;

import dev.belay.decision.CopyVerdict;
import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.IntactDisks;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.lockstep.ColoSecondary;
import dev.belay.qemu.lockstep.LockstepRepairs;
import dev.belay.qemu.migration.MigrationTarget;
import dev.belay.qemu.mirror.PeerChangeMaps;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.network.Taps;
import dev.belay.qemu.network.VlanPort;
import dev.belay.qemu.pair.ChecksumProvider;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.BootIndexes;
import dev.belay.qemu.replica.CloudInitSeedIso;
import dev.belay.qemu.replica.EpochFiles;
import dev.belay.qemu.replica.LibvirtGuest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replica.ReplicaCleaner;
import dev.belay.qemu.replica.RingSelfTest;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replica.TpmEmulator;
import dev.belay.qemu.replica.XenGuest;
import dev.belay.qemu.replication.FlushCounter;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.PairState;
import dev.belay.qemu.replication.UnflushedOverlays;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.runtime.StuckQemu;
import dev.belay.qemu.storage.DiskStorage;
import dev.belay.qemu.storage.SharedDisks;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the steps that start one replica, which is a VM's set of processes on this server. The
 * sequence stops early if it is aborted or if the server's lease expires. All methods block.
 */
final class ReplicaStartSequence {
    private static final Logger log = LoggerFactory.getLogger(ReplicaStartSequence.class);
    private static final Duration GUEST_RESUME_TIMEOUT = Duration.ofSeconds(10);

    /**
     * How long one start attempt waits for a disk lock. NFS releases a failed server's locks only
     * after 90 s, so several attempts may be needed. A longer timeout would delay the error when
     * another program is really using the disk.
     */
    private static final Duration DISK_LOCK_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Applies to a VM that is not known to have run. An earlier start may have succeeded without
     * being reported, and its watchdogs need a moment to release the lock.
     */
    private static final Duration FIRST_START_LOCK_TIMEOUT = Duration.ofSeconds(3);

    private final QemuSettings settings;
    private final QemuInstallation installation;
    private final PacketFilter packetFilter;
    private final ReplicaCleaner cleaner;
    private final Replica replica;

    /** Supplies the latest lease deadline. Throws if the lease has expired. */
    private final LongSupplier leaseDeadline;

    private final Runnable throwIfAborted;

    private final DiskFiles diskFiles;
    private final QueuedCopyTracker copyTracker;
    private final ReplicaAccess fileAccess;
    private final ReplicaProcesses processes;
    private final Confinement confinement;

    /**
     * The epoch of the sync that produced the existing local disk copies. Empty if the copies are
     * new or their state is unknown. See {@link DiskCopyFiles#prepareForSync}.
     */
    private Optional<Epoch> baseEpoch = Optional.empty();

    private boolean guestMayHaveRun;

    /**
     * Whether the processes run with reduced privileges. This is decided only once, because the tap
     * devices and the processes must use the same setting.
     */
    private boolean confined;

    ReplicaStartSequence(
            QemuInstallation installation,
            Confinement confinement,
            PacketFilter packetFilter,
            ReplicaCleaner cleaner,
            Replica replica,
            LongSupplier leaseDeadline,
            Runnable throwIfAborted,
            QueuedCopyTracker copyTracker) {
        this.copyTracker = copyTracker;
        this.settings = installation.settings();
        this.installation = installation;
        this.packetFilter = packetFilter;
        this.cleaner = cleaner;
        this.replica = replica;
        this.leaseDeadline = leaseDeadline;
        this.throwIfAborted = throwIfAborted;
        this.diskFiles = new DiskFiles(settings, replica.copy());
        this.fileAccess = new ReplicaAccess(settings, replica);
        this.confinement = confinement;
        this.processes = new ReplicaProcesses(settings, replica, leaseDeadline, throwIfAborted);
    }

    /**
     * Starts a VM without a peer and returns once the guest's CPUs are running. A VM that Belay
     * adopted from libvirt is launched through libvirt. Cleans up on failure.
     */
    void runStandalone(DiskHistory history) throws IOException {
        runWithRollback(
                replica.spec().runsOnXen()
                        ? () -> startOnXen(history)
                        : () -> startOnQemu(history));
    }

    /**
     * Starts a lockstep secondary, disk mirror or migration target. Returns once it is listening
     * for the primary. Cleans up on failure.
     */
    void runAsSecondary(
            PairPurpose purpose,
            ReplicaId primary,
            DiskHistory history,
            Runnable requireResponsiveDisk)
            throws IOException {
        // A rollback would wait for the disk that these checks complain about.
        try {
            StuckQemu.requireExited(replica.files());
            requireResponsiveDisk.run();
        } catch (IOException | HypervisorException e) {
            throw toGuestNeverRanError(e);
        }
        runWithRollback(() -> {
            switch (purpose) {
                case LOCKSTEP -> startLockstepSecondary(primary, history);
                case MIRROR -> startMirror(primary, history);
                case MIGRATION -> startMigrationTarget(primary, history);
            }
        });
    }

    private void runWithRollback(Await.Step steps) throws IOException {
        try {
            Files.createDirectories(replica.files().dir());
            // First write the manifest, which lists the replica's processes and resources, so that
            // crash recovery can find anything created below.
            replica.saveManifest(replica.manifest());
            StuckQemu.requireExited(replica.files());
            confined = confinement.shouldConfine();
            steps.run();
        } catch (IOException | RuntimeException | Error e) {
            rollBack();
            if (guestMayHaveRun || e instanceof Error) {
                throw e;
            }
            throw toGuestNeverRanError(e);
        }
    }

    private HypervisorException toGuestNeverRanError(Throwable cause) {
        if (cause instanceof HypervisorException hypervisorError) {
            return hypervisorError.withGuestNeverRan();
        }
        log.warn("{} failed to start", replica.replicaId(), cause);
        return new HypervisorException(
                        "Could not start " + replica.replicaId() + ": " + describe(cause), true)
                .withGuestNeverRan();
    }

    private static String describe(Throwable cause) {
        return cause instanceof FileSystemException fileError && fileError.getReason() != null
                ? "%s: %s".formatted(fileError.getFile(), fileError.getReason())
                : cause.toString();
    }

    private void startOnQemu(DiskHistory history) throws IOException {
        var replicaId = replica.replicaId();
        var spec = replica.spec();
        throwIfAborted.run();
        // Set up storage and network in parallel. They are independent, and each spawns several
        // processes.
        Await.runConcurrently(
                () -> {
                    if (!spec.disks().isEmpty()) {
                        EpochFiles.write(spec, replica.files());
                        startStorage(
                                replicaId,
                                spec,
                                prepareDisksNowOrDefer(history),
                                allDiskIndexes(spec),
                                diskLockTimeout(history));
                        new StorageDaemon(settings, replica.storageQmp())
                                .handOverFastPathDisks(replicaId, spec, allDiskIndexes(spec));
                    }
                },
                this::connectNetwork);
        throwIfAborted.run();
        var qmp =
                spec.adopted().isPresent()
                        ? launchQemuInLibvirt(false, Map.of())
                        : launchQemu(
                                QemuCommand.qemuArgs(
                                        installation.effectiveSettings(),
                                        installation.machineType(firmware()),
                                        replicaId,
                                        spec,
                                        replica.files(),
                                        replica.taps(),
                                        replica.manifest().nbdPort()));
        sharedDisks().recordWriter();
        BootIndexes.restoreRegularOrderAtNextReset(spec, qmp, GUEST_RESUME_TIMEOUT);
        throwIfAborted.run();
        packetFilter.allowOutputAndWait(replica.taps(), leaseDeadline.getAsLong());
        // Final lease check before the guest can send anything (safety rule 11).
        replica.watchdogs().extendDeadline(leaseDeadline.getAsLong());
        diskFiles.markInUse(replicaId);
        replica.saveManifest(replica.manifest().toRunning());
        replica.onGuestStarting();
        replica.health().onColdStart();
        guestMayHaveRun = true;
        Await.result(qmp.execute("cont", GUEST_RESUME_TIMEOUT));
        if (!replica.markRunning()) {
            throw processes.earlyExitError("QEMU", Role.QEMU);
        }
        replica.watchdogs().enablePausing(settings.sharedDiskPause());
        log.info("{} is running", replicaId);
    }

    /**
     * If any disk is new, prepares the disks now and returns a no-op. Otherwise, returns a preparer
     * that runs while the storage daemon starts.
     *
     * <p>Creating a disk can take hours. If the daemon were running during that time, even a brief
     * loss of the lease would kill the daemon and fail the start. The disk would then have to be
     * created again.
     */
    private DiskPreparer prepareDisksNowOrDefer(DiskHistory history) throws IOException {
        if (history.hasVmRun() && history.newDiskNames().isEmpty()) {
            return (_, epoch) -> copyTracker.prepareDisks(diskFiles, epoch, history);
        }
        copyTracker.prepareDisks(diskFiles, replica.replicaId().epoch(), history);
        return (_, _) -> {};
    }

    private Duration diskLockTimeout(DiskHistory history) {
        if (DiskFiles.writableSharedDiskIndexes(replica.spec()).isEmpty()) {
            return Duration.ZERO;
        }
        return history.hasVmRun() ? DISK_LOCK_TIMEOUT : FIRST_START_LOCK_TIMEOUT;
    }

    private void startOnXen(DiskHistory history) throws IOException {
        var spec = replica.spec();
        // On Xen, the storage daemon needs root privileges to mount its exports.
        confined = false;
        throwIfAborted.run();
        startStorage(
                replica.replicaId(),
                spec,
                prepareDisksNowOrDefer(history),
                allDiskIndexes(spec),
                diskLockTimeout(history));
        sharedDisks().recordWriter();
        var guest = new XenGuest(replica);
        guest.create(new StorageDaemon(settings, replica.storageQmp()));
        packetFilter.uninstall(replica.taps());
        packetFilter.install(replica.taps());
        throwIfAborted.run();
        packetFilter.allowOutputAndWait(replica.taps(), leaseDeadline.getAsLong());
        replica.watchdogs().extendDeadline(leaseDeadline.getAsLong());
        replica.onGuestStarting();
        guestMayHaveRun = true;
        guest.resume();
        // Resume before saving the manifest. In the opposite order, a node crash between the two
        // steps would leave the Xen domain paused.
        replica.saveManifest(replica.manifest().toRunning());
        if (!replica.markRunning()) {
            throw processes.earlyExitError("The storage daemon", Role.STORAGE);
        }
        replica.watchMainProcess();
        log.info("{} is running on Xen", replica.replicaId());
    }

    private void startLockstepSecondary(ReplicaId primary, DiskHistory history) throws IOException {
        var spec = replica.spec();
        prepareForIncomingGuest(
                (vmSpec, epoch) -> baseEpoch = diskFiles.prepareSecondary(vmSpec, epoch, history),
                allDiskIndexes(spec));
        var pairQmp = launchSecondaryQemu();
        var address = new ColoSecondary(settings, replica).listen(pairQmp);
        offerIncrementalResync(pairQmp, PairPurpose.LOCKSTEP, history);
        markPrepared(primary, address);
    }

    private PairQmp launchSecondaryQemu() throws IOException {
        if (installation.guestCpu().accelerator().equals("tcg")) {
            new LockstepRepairs(settings).enableIfProven(LockstepRepair.PAGES, replica);
        }
        if (replica.spec().tpmDiskIndex().isPresent()) {
            new LockstepRepairs(settings).enableIfProven(LockstepRepair.TPM, replica);
        }
        UnflushedOverlays.disableFlushes(replica.files());
        var qmp =
                launchQemu(
                        PairQemuArguments.secondaryArgs(
                                installation.effectiveSettings(),
                                installation.machineType(firmware()),
                                replica.manifest(),
                                replica.files()));
        throwIfAborted.run();
        LockstepRepairs.requireFlashRepairIfNeeded(replica);
        return new PairQmp(replica.replicaId(), () -> qmp);
    }

    private void startMigrationTarget(ReplicaId primary, DiskHistory history) throws IOException {
        var spec = replica.spec();
        sharedDisks().requireUsable();
        prepareForIncomingGuest(
                (vmSpec, epoch) ->
                        baseEpoch = diskFiles.prepareMigrationTarget(vmSpec, epoch, history),
                DiskFiles.concurrentlyOpenableIndexes(spec));
        fileAccess.allowDisks(DiskFiles.writableSharedDiskIndexes(spec));
        var qmp = launchTargetQemu(sizesOfDisksOpenedAfterMigration());
        throwIfAborted.run();
        offerIncrementalResync(storageQmp(), PairPurpose.MIGRATION, history);
        markPrepared(
                primary,
                new MigrationTarget(settings, replica, new PairQmp(replica.replicaId(), () -> qmp))
                        .listen());
    }

    private Map<Integer, Long> sizesOfDisksOpenedAfterMigration() {
        var spec = replica.spec();
        var sizes = new HashMap<Integer, Long>();
        for (int index : DiskFiles.indexesOpenedAfterMigration(spec)) {
            var disk = spec.disks().get(index);
            sizes.put(
                    index,
                    DiskStorage.of(settings, spec.name(), disk, replica.replicaId().epoch())
                            .sizeBytes(disk));
        }
        return sizes;
    }

    private SharedDisks sharedDisks() {
        return new SharedDisks(settings, replica.replicaId(), replica.spec());
    }

    /** Sets up storage and network for a QEMU that receives its guest from another server. */
    private void prepareForIncomingGuest(DiskPreparer preparer, List<Integer> exportedDiskIndexes)
            throws IOException {
        var spec = replica.spec();
        throwIfAborted.run();
        Await.runConcurrently(
                () -> {
                    if (!spec.disks().isEmpty()) {
                        startStorage(replica.replicaId(), spec, preparer, exportedDiskIndexes);
                    }
                },
                this::createMutedTaps);
        throwIfAborted.run();
    }

    /**
     * Creates tap devices whose output is blocked. They are not attached to their bridges, because
     * the guest still uses its addresses on the primary's server.
     */
    private void createMutedTaps() {
        recreateTaps(replica.taps());
        configureNics();
        packetFilter.mute(replica.taps());
        Taps.bringUp(replica.taps());
    }

    private void markPrepared(ReplicaId primary, PairAddress listenAddress) throws IOException {
        var address = listenAddress.withBaseEpoch(baseEpoch);
        replica.watchdogs().extendDeadline(leaseDeadline.getAsLong());
        new PairState(PairState.Stage.PREPARED, primary, address).write(replica.files());
        replica.saveManifest(replica.manifest().toRunning());
        replica.onGuestStarting();
        if (!replica.markRunning()) {
            throw processes.earlyExitError("QEMU", Role.QEMU);
        }
        log.info("{} is waiting for {} at {}", replica.replicaId(), primary, address);
    }

    private void startMirror(ReplicaId primary, DiskHistory history) throws IOException {
        var replicaId = replica.replicaId();
        var spec = replica.spec();
        throwIfAborted.run();
        startStorage(
                replicaId,
                spec,
                (vmSpec, epoch) -> baseEpoch = diskFiles.prepareMirror(vmSpec, epoch, history),
                spec.mirroredDiskIndexes());
        throwIfAborted.run();
        offerIncrementalResync(storageQmp(), PairPurpose.MIRROR, history);
        replica.watchdogs().extendDeadline(leaseDeadline.getAsLong());
        var address =
                PairAddress.forMirror(settings.nbdAddress(), replica.manifest().nbdPort())
                        .withBaseEpoch(baseEpoch);
        new PairState(PairState.Stage.MIRRORING, primary, address).write(replica.files());
        replica.saveManifest(replica.manifest().toRunning());
        replica.onGuestStarting();
        if (!replica.markRunning()) {
            throw processes.earlyExitError("The storage daemon", Role.STORAGE);
        }
        replica.watchMainProcess();
        log.info("{} is waiting for a disk sync from {} at {}", replicaId, primary, address);
    }

    private PairQmp storageQmp() {
        return new PairQmp(replica.replicaId(), replica::storageQmp);
    }

    /**
     * Exports a {@link FlushCounter}, the change maps and disk checksums, so that the primary can
     * copy only the blocks that differ. Also exports the list of {@link IntactDisks}.
     */
    private void offerIncrementalResync(
            PairQmp exporterQmp, PairPurpose purpose, DiskHistory history) throws IOException {
        var _ = replica.copy().onSyncBeginning();
        replica.changes().markChanged(settings, history.expectedCopy().disputed());
        if (replica.spec().isMirrored()) {
            IntactDisks.fileToExport(new DiskCopyPaths(settings), replica.spec().name())
                    .ifPresent(file -> exporterQmp.exportFile(IntactDisks.EXPORT_NAME, file));
        }
        FlushCounter.export(settings, replica, exporterQmp);
        PeerChangeMaps.export(settings, replica.spec(), exporterQmp);
        ChecksumProvider.offerForSync(settings, replica, exporterQmp, purpose);
    }

    /**
     * Starts a QEMU on this mirror that receives the guest, for lockstep or a migration. On
     * failure, the mirror is unchanged.
     *
     * @return the address on which that QEMU listens
     */
    PairAddress startQemuOnMirror(PairPurpose purpose, List<String> taps) throws IOException {
        replica.setAwaitingMigration(true);
        try {
            if (replica.copy().checkNow().verdict() == CopyVerdict.DAMAGED) {
                replica.copy().requireFilesInPlace();
            }
            confined = confinement.shouldConfine();
            replica.saveManifest(replica.manifest().withTaps(taps));
            boolean isLockstep = purpose == PairPurpose.LOCKSTEP;
            Await.runConcurrently(
                    isLockstep ? this::createOverlays : this::openUnmirroredDisks,
                    this::createMutedTaps);
            throwIfAborted.run();
            var address = isLockstep ? listenAsSecondary() : listenAsTarget();
            // Once the memory is sent, only this QEMU may resume the guest (safety rule 24).
            replica.watchdogs().enablePausing(settings.sharedDiskPause());
            return address;
        } catch (IOException | RuntimeException | Error e) {
            replica.removeMigrationTarget();
            throw e;
        }
    }

    private void createOverlays() throws IOException {
        new DiskCopyFiles(settings).createOverlays(replica.spec(), replica.replicaId().epoch());
    }

    private PairAddress listenAsSecondary() throws IOException {
        var qmp = launchSecondaryQemu();
        var address = new ColoSecondary(settings, replica).listen(qmp);
        FlushCounter.export(settings, replica, qmp);
        PeerChangeMaps.export(settings, replica.spec(), qmp);
        return address;
    }

    private void openUnmirroredDisks() throws IOException {
        var spec = replica.spec();
        var diskIndexes = DiskFiles.indexesAddedToMirror(spec);
        sharedDisks().requireUsable();
        fileAccess.allowDisks(DiskFiles.writableSharedDiskIndexes(spec));
        if (!diskIndexes.isEmpty()) {
            var storage = new StorageDaemon(settings, replica.storageQmp());
            storage.closeDisks(replica.replicaId(), spec, diskIndexes);
            diskFiles.createEphemeralOverlays(spec, replica.replicaId().epoch());
            fileAccess.allowDisks(diskIndexes);
            storage.exportWhenUnlocked(
                    replica.replicaId(), spec, diskIndexes, Duration.ZERO, throwIfAborted);
        }
    }

    private PairAddress listenAsTarget() throws IOException {
        var qmp = launchTargetQemu(sizesOfDisksOpenedAfterMigration());
        return new MigrationTarget(settings, replica, new PairQmp(replica.replicaId(), () -> qmp))
                .listen();
    }

    private void recreateTaps(List<String> taps) {
        Taps.delete(taps);
        packetFilter.uninstall(taps);
        Taps.create(taps, confined);
        packetFilter.install(taps);
    }

    /**
     * Installs the packet filter, then attaches the tap devices to their bridges. Devices from the
     * VM's previous replica are reused where possible; their output stays blocked.
     */
    private void connectNetwork() {
        recreateTaps(
                replica.taps().stream()
                        .filter(tap -> !(packetFilter.isInstalled(tap) && isReusableTap(tap)))
                        .toList());
        configureNics();
        replica.attachTapsToBridges();
    }

    /** Applies each NIC's VLAN settings, since a reused tap may have had different ones. */
    private void configureNics() {
        var nics = replica.spec().nics();
        for (int i = 0; i < nics.size(); i++) {
            var tap = replica.taps().get(i);
            VlanPort.recreateDevices(tap, nics.get(i));
        }
    }

    private boolean isReusableTap(String tap) {
        return confined ? Taps.existsForConfinedQemu(tap) : Taps.exists(tap);
    }

    private Firmware firmware() {
        return replica.spec().firmware();
    }

    private interface DiskPreparer {
        void prepare(VmSpec spec, Epoch epoch) throws IOException;
    }

    private static List<Integer> allDiskIndexes(VmSpec spec) {
        return IntStream.range(0, spec.disks().size()).boxed().toList();
    }

    private void startStorage(
            ReplicaId replicaId,
            VmSpec spec,
            DiskPreparer preparer,
            List<Integer> exportedDiskIndexes)
            throws IOException {
        startStorage(replicaId, spec, preparer, exportedDiskIndexes, Duration.ZERO);
    }

    /**
     * Starts the storage daemon and exports the given disks.
     *
     * @param lockTimeout how long to wait for the VM's previous server to release its disk locks
     */
    private void startStorage(
            ReplicaId replicaId,
            VmSpec spec,
            DiskPreparer preparer,
            List<Integer> exportedDiskIndexes,
            Duration lockTimeout)
            throws IOException {
        var files = replica.files();
        var qmp = new AtomicReference<QmpClient>();
        fileAccess.initStorageGrants(confined);
        // These steps can run in parallel, because the daemon does not open the disks until it is
        // asked to.
        Await.runConcurrently(
                () -> {
                    processes.start(Role.STORAGE, QemuCommand.storageDaemonArgs(settings, files));
                    qmp.set(
                            processes.connectQmp(
                                    "The storage daemon",
                                    Role.STORAGE,
                                    replica.connections()::connectStorage));
                },
                () -> {
                    preparer.prepare(spec, replicaId.epoch());
                    replica.changes().open(settings);
                    fileAccess.allowDisks(exportedDiskIndexes);
                });
        throwIfAborted.run();
        replica.changes().checkWriter(settings, Role.STORAGE);
        var storage = new StorageDaemon(settings, qmp.get());
        var port =
                lockTimeout.isPositive()
                        ? storage.listenAndExportWhenUnlocked(
                                replicaId, spec, exportedDiskIndexes, lockTimeout, throwIfAborted)
                        : storage.listenAndExport(replicaId, spec, exportedDiskIndexes);
        replica.saveManifest(replica.manifest().withNbdPort(port));
    }

    /**
     * Starts the QEMU that receives a migration.
     *
     * @param remoteDiskSizes the sizes of the disks that the source still has open, by disk index
     */
    private QmpClient launchTargetQemu(Map<Integer, Long> remoteDiskSizes) throws IOException {
        return replica.spec().adopted().isPresent()
                ? launchQemuInLibvirt(true, remoteDiskSizes)
                : launchQemu(
                        PairQemuArguments.migrationTargetArgs(
                                installation.effectiveSettings(),
                                installation.machineType(firmware()),
                                replica.manifest(),
                                replica.files(),
                                remoteDiskSizes));
    }

    private QmpClient launchQemuInLibvirt(
            boolean receivesMigration, Map<Integer, Long> remoteDiskSizes) throws IOException {
        var spec = replica.spec();
        var arguments =
                new ArrayList<String>(
                        receivesMigration ? List.of("-incoming", "defer") : List.of());
        allDiskIndexes(spec)
                .forEach(i ->
                        arguments.addAll(
                                PairQemuArguments.diskNodeArgs(
                                        settings, replica.manifest(), remoteDiskSizes, i)));
        log.info(
                "{} is starting in libvirt with the extra arguments {}",
                replica.replicaId(),
                arguments);
        var directory = replica.libvirt().createStartDirectory();
        if (spec.tpmDiskIndex().isPresent()) {
            startTpm(receivesMigration);
        }
        processes.attachWatchdog(replica.libvirt().launchQemu(directory, arguments));
        var qmp = processes.connectQmp("QEMU", Role.QEMU, replica.connections()::connectQemu);
        LibvirtGuest.closePlaceholderDisks(qmp, directory);
        replica.changes().checkWriter(settings, Role.QEMU);
        return qmp;
    }

    private QmpClient launchQemu(List<String> arguments) throws IOException {
        var command = QemuCommand.withPortableOffloads(arguments);
        CloudInitSeedIso.writeIfConfigured(replica);
        log.info("{} is starting with command line {}", replica.replicaId(), command);
        if (replica.spec().tpmDiskIndex().isPresent()) {
            startTpm(command.contains("-incoming"));
        }
        if (firmware() == Firmware.UEFI_SECURE) {
            // At every level, because the level can be raised while the guest runs.
            new LockstepRepairs(settings).enableIfProven(LockstepRepair.FLASH, replica);
        }
        // At every level, for the same reason.
        new LockstepRepairs(settings).enableIfProven(LockstepRepair.DELTAS, replica);
        if (settings.storage().usesRing()
                && replica.spec().isMirrored()
                && RingSelfTest.findProblem(settings).isEmpty()) {
            Files.writeString(replica.files().ringMarker(), "");
        } else {
            Files.deleteIfExists(replica.files().ringMarker());
        }
        fileAccess.initQemuGrants(confined);
        processes.start(Role.QEMU, command);
        var qmp = processes.connectQmp("QEMU", Role.QEMU, replica.connections()::connectQemu);
        fileAccess.revokeStartupGrants();
        replica.changes().checkWriter(settings, Role.QEMU);
        if (command.contains("-incoming")) {
            installation.requireExpectedAccelerator(
                    replica.replicaId(), new PairQmp(replica.replicaId(), () -> qmp));
        }
        return qmp;
    }

    private void startTpm(boolean receivesMigration) throws IOException {
        var emulator = new TpmEmulator(installation.settings(), replica);
        emulator.prepare(confined);
        if (!receivesMigration) {
            emulator.restoreState();
        }
        processes.start(Role.TPM, emulator.command());
        processes.awaitSocket("The TPM emulator", Role.TPM, replica.files().tpmSocket());
    }

    private void rollBack() {
        try {
            cleaner.killAndRemove(replica.files(), Optional.of(replica.manifest()));
            replica.closeDisks();
            replica.files().delete();
        } catch (IOException | RuntimeException e) {
            replica.releaseDisks();

            // The manifest is kept, so that a later cleanup can find the leftovers.
            log.error("{}: cleanup failed", replica.replicaId(), e);
        }
    }
}
