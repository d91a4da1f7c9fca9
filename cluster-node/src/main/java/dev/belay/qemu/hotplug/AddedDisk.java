package dev.belay.qemu.hotplug;

import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Slots;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaAccess;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** An empty mirrored disk. */
final class AddedDisk implements Device {
    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;
    private final VmSpec wanted;
    private final int index;
    private final DiskSpec disk;
    private final DiskCopyFiles files;

    AddedDisk(QemuSettings settings, Replica replica, PairQmp qmp, VmSpec wanted, int index) {
        this.settings = settings;
        this.replica = replica;
        this.qmp = qmp;
        this.wanted = wanted;
        this.index = index;
        this.disk = wanted.disks().get(index);
        this.files = new DiskCopyFiles(settings);
    }

    @Override
    public String description() {
        return "disk '%s'".formatted(disk.name());
    }

    @Override
    public boolean isPresent() {
        return new GuestDevices(qmp).has(deviceArgs());
    }

    private List<String> deviceArgs() {
        return QemuCommand.diskDeviceArgs(wanted, index);
    }

    @Override
    public void add() throws IOException {
        var replicaId = replica.replicaId();
        replica.copy().requireFilesInPlace();
        // A node that restarts would take a listed disk without a file for a lost one.
        if (files.createAddedDisk(replicaId.vm(), disk)) {
            Files.write(createdMarker(), new byte[0]);
        }
        saveDisks(Stream.concat(replica.spec().disks().stream(), Stream.of(disk)).toList());
        new ReplicaAccess(settings, replica).allowAddedDisk(index);
        replica.changes().add(settings, files.paths().changeMap(replicaId.vm(), disk));
        daemon().exportWhenUnlocked(replicaId, wanted, List.of(index), Duration.ZERO, () -> {});
        // The next start would otherwise create the disk again.
        files.markInUse(replicaId.vm());
        var localCopy =
                QemuCommand.localCopyNode(
                        settings, replicaId.epoch(), wanted, index, replica.manifest().nbdPort());
        qmp.run("blockdev-add", localCopy);
        qmp.run(
                "blockdev-add",
                QemuCommand.topNode(index, localCopy.path("node-name").asString("")));
        new GuestDevices(qmp).add(deviceArgs());
        Files.deleteIfExists(createdMarker());
    }

    @Override
    public void undo() throws IOException {
        var replicaId = replica.replicaId();
        if (replica.spec().disks().size() > index) {
            qmp.deleteBlockNodes(
                    List.of(
                            QemuCommand.topNodeName(index),
                            QemuCommand.localCopyNodeName(index, replicaId.epoch())));
            daemon().closeDisks(replicaId, wanted, List.of(index));
            replica.changes().remove(files.paths().changeMap(replicaId.vm(), disk));
            saveDisks(replica.spec().disks().subList(0, index));
        }
        if (Files.exists(createdMarker())) {
            files.deleteAddedDiskIfEmpty(replicaId.vm(), disk);
            Files.deleteIfExists(createdMarker());
        }
    }

    private Path createdMarker() {
        return replica.files().createdDiskMarker(disk.name());
    }

    private void saveDisks(List<DiskSpec> disks) throws IOException {
        replica.saveDevices(
                Slots.withSlotsOf(wanted, replica.spec().withDisks(disks)), replica.taps());
        replica.copy().followSpec();
    }

    private StorageDaemon daemon() {
        return new StorageDaemon(settings, replica.storageQmp());
    }
}
