package dev.belay.qemu.migration;

import dev.belay.decision.VmInput.Timing;
import dev.belay.model.PairAddress;
import dev.belay.os.Await;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.LapTimer;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.EpochFiles;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.Takeover;
import dev.belay.qemu.storage.SharedDisks;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Runs the target side of a live migration: receives the guest and resumes it. All methods block.
 */
public final class MigrationTarget {
    private static final Duration ARRIVAL_TIMEOUT = Duration.ofSeconds(2);

    /**
     * The source releases its disk locks when it exits. If the source server has failed, the shared
     * storage releases them only after a timeout.
     */
    private static final Duration DISK_LOCK_TIMEOUT = Duration.ofMinutes(2);

    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;

    public MigrationTarget(QemuSettings settings, Replica replica, PairQmp qmp) {
        this.settings = settings;
        this.replica = replica;
        this.qmp = qmp;
    }

    /**
     * Starts listening for the migration, and returns the address that the source must connect to.
     * A VM adopted from libvirt gets a {@link ResumeGuard}, so that it cannot be resumed before the
     * migration is committed.
     */
    public PairAddress listen() {
        var host = settings.nbdAddress();
        if (replica.spec().adopted().isPresent()) {
            new ResumeGuard(qmp).installOnTarget();
        }
        qmp.setMigrationCapabilities(true, "return-path");
        qmp.run(
                "migrate-incoming",
                QmpClient.arguments().put("uri", PairQemuArguments.migrationUri(host, 0)));
        var port = qmp.run("query-migrate").path("socket-address").path(0).path("port");
        return PairAddress.forMigration(
                host, Integer.parseInt(port.asString("")), replica.manifest().nbdPort());
    }

    /**
     * Resumes the guest after the cluster has committed the migration. This method can be retried
     * after a failure.
     */
    public List<Timing> resumeGuest(Await.Step unblockNetworkOutput) throws IOException {
        var timer = new LapTimer();
        takeOverGuest();
        timer.lap("took over the disks and NICs");
        unblockNetworkOutput.run();
        if (replica.spec().adopted().isPresent()) {
            new ResumeGuard(qmp).removeFromTarget();
        }
        qmp.run("cont");
        timer.lap("unblocked network output and resumed the guest");
        Takeover.announceGuest(qmp, replica.spec().nics().size());
        qmp.setMigrationCapabilities(false, "return-path");
        return timer.timings();
    }

    /** Does everything for a committed migration that precedes the guest's first instruction. */
    public void takeOverGuest() throws IOException {
        if (!hasReceivedGuest()) {
            throw new HypervisorException(
                    replica.replicaId()
                            + " cannot resume because the migration is incomplete; QEMU reports '"
                            + qmp.migrationStatus()
                            + "' and '"
                            + qmp.runState()
                            + "'.",
                    true);
        }
        Await.runConcurrently(this::takeOverDisks, replica::attachTapsToBridges);
    }

    private void takeOverDisks() throws IOException {
        if (!DiskFiles.indexesOpenedAfterMigration(replica.spec()).isEmpty()) {
            openSharedDisks();
        }
        new SharedDisks(settings, replica.replicaId(), replica.spec()).recordWriter();
        new DiskFiles(settings).markInUse(replica.replicaId());
    }

    /**
     * Waits briefly, and returns whether the guest's entire state has been received. The guest may
     * be paused or already running.
     */
    public boolean hasReceivedGuest() {
        return Await.until(ARRIVAL_TIMEOUT, () -> !qmp.runState().equals("inmigrate"));
    }

    /**
     * Replaces the placeholder block nodes with the disks that QEMU could not open during the
     * migration, such as shared disks whose locks the source held.
     */
    private void openSharedDisks() {
        var spec = replica.spec();
        var epoch = replica.replicaId().epoch();
        var blockNodeNames = qmp.blockNodes().keySet();
        var placeholderIndexes =
                DiskFiles.indexesOpenedAfterMigration(spec).stream()
                        .filter(diskIndex ->
                                blockNodeNames.contains(
                                        PairQemuArguments.placeholderNodeName(diskIndex, epoch)))
                        .toList();
        if (placeholderIndexes.isEmpty()) {
            return;
        }
        var storage = new StorageDaemon(settings, replica.storageQmp());
        var unopenedIndexes =
                placeholderIndexes.stream()
                        .filter(diskIndex ->
                                !blockNodeNames.contains(
                                        QemuCommand.localCopyNodeName(diskIndex, epoch)))
                        .toList();
        EpochFiles.write(spec, replica.files());
        storage.exportWhenUnlocked(
                replica.replicaId(), spec, unopenedIndexes, DISK_LOCK_TIMEOUT, () -> {});
        storage.handOverFastPathDisks(replica.replicaId(), spec, unopenedIndexes);
        for (var diskIndex : placeholderIndexes) {
            var localNode = QemuCommand.localCopyNodeName(diskIndex, epoch);
            if (!blockNodeNames.contains(localNode)) {
                qmp.run(
                        "blockdev-add",
                        QemuCommand.localCopyNode(
                                settings, epoch, spec, diskIndex, replica.manifest().nbdPort()));
            }
            qmp.switchDiskTo(diskIndex, localNode);
            qmp.deleteBlockNodes(PairQemuArguments.placeholderNodeNames(diskIndex, epoch));
        }
    }
}
