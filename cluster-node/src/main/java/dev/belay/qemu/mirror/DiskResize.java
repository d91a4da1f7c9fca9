package dev.belay.qemu.mirror;

import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.disk.QemuImg;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.DiskNodes;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.RingExports;
import dev.belay.qemu.replica.StorageDaemon;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.storage.DiskStorage;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * Grows the disks of a running guest. The caller must ensure that the disks are not being
 * replicated to another server. The operation blocks, and can be retried after a failure.
 *
 * <p>The guest accesses each disk through an NBD export. An export cannot be resized, so it is
 * recreated with the new size. Meanwhile, the guest uses a temporary export of the same file, and
 * is never paused (safety rule 30).
 */
public final class DiskResize {
    private final QemuSettings settings;
    private final Replica replica;
    private final PairQmp qmp;
    private final StorageDaemon daemon;

    public DiskResize(QemuSettings settings, Replica replica) {
        this.settings = settings;
        this.replica = replica;
        this.qmp = new PairQmp(replica.replicaId(), replica::qmp);
        this.daemon = new StorageDaemon(settings, replica.storageQmp());
    }

    public void growTo(List<DiskSpec> desiredDisks) throws IOException {
        var oldSpec = replica.spec();
        var indexesToGrow =
                IntStream.range(0, Math.min(oldSpec.disks().size(), desiredDisks.size()))
                        .filter(diskIndex ->
                                desiredDisks.get(diskIndex).sizeMiB()
                                        > oldSpec.disks().get(diskIndex).sizeMiB())
                        .boxed()
                        .toList();
        var disks = new ArrayList<>(oldSpec.disks());
        indexesToGrow.forEach(diskIndex ->
                disks.set(
                        diskIndex,
                        disks.get(diskIndex).withSizeMiB(desiredDisks.get(diskIndex).sizeMiB())));
        var grownSpec = oldSpec.withDisks(disks);
        // Enlarging would hide that a file was shortened, or create a missing one.
        replica.copy().requireFilesInPlace();
        new DiskCopyFiles(settings).growDisks(grownSpec);
        for (var diskIndex : indexesToGrow) {
            new DiskCopyPaths(settings)
                    .changeMap(oldSpec.name(), disks.get(diskIndex))
                    .forgetPoints();
        }
        indexesToGrow.forEach(diskIndex -> grow(grownSpec, diskIndex));
        replica.saveManifest(replica.manifest().withSpec(grownSpec));
    }

    /**
     * In the storage daemon, disk N consists of the block nodes {@code legN}, {@code lockN} and
     * {@code fileN}.
     */
    private void grow(VmSpec spec, int diskIndex) {
        var replicaId = replica.replicaId();
        var disk = spec.disks().get(diskIndex);
        var regularNode = QemuCommand.localCopyNodeName(diskIndex, replicaId.epoch());
        var temporaryNode = "resize" + diskIndex + "." + replicaId.epoch();
        int port = replica.manifest().nbdPort();
        if (isBackedBy(diskIndex, regularNode)
                && qmp.sizeInBytes(regularNode) < disk.sizeMiB() * QemuImg.MIB) {
            removeTemporaryNode(temporaryNode);
            daemon.addUnlockedExport(
                    temporaryNode,
                    disk,
                    DiskStorage.of(settings, spec.name(), disk, replicaId.epoch()));
            qmp.run(
                    "blockdev-add",
                    QemuCommand.nbdNode(temporaryNode, settings.nbdAddress(), port, temporaryNode));
            qmp.switchDiskTo(diskIndex, temporaryNode);
        }
        if (isBackedBy(diskIndex, temporaryNode)) {
            qmp.deleteBlockNodes(List.of(regularNode));
            new RingExports(settings, replica.files(), replica.storageQmp())
                    .remove(diskIndex, settings.timeout());
            daemon.removeExport(
                    QemuCommand.exportName(spec, diskIndex, replicaId.epoch()),
                    DiskNodes.nodeNames(diskIndex));
            daemon.exportWhenUnlocked(
                    replicaId, spec, List.of(diskIndex), settings.timeout(), () -> {});
            qmp.run(
                    "blockdev-add",
                    QemuCommand.localCopyNode(settings, replicaId.epoch(), spec, diskIndex, port));
            qmp.switchDiskTo(diskIndex, regularNode);
        }
        if (!isBackedBy(diskIndex, regularNode)
                || qmp.sizeInBytes(regularNode) < disk.sizeMiB() * QemuImg.MIB) {
            throw new HypervisorException(
                    "Disk '%s' is still being switched over.".formatted(disk.name()), false);
        }
        // The disk already has this size; the command only notifies the guest.
        qmp.run(
                "block_resize",
                QmpClient.arguments()
                        .put("node-name", QemuCommand.topNodeName(diskIndex))
                        .put("size", qmp.sizeInBytes(regularNode)));
        removeTemporaryNode(temporaryNode);
    }

    private boolean isBackedBy(int diskIndex, String node) {
        return qmp.blockNodes()
                .getOrDefault(QemuCommand.topNodeName(diskIndex), Map.of())
                .containsValue(node);
    }

    private void removeTemporaryNode(String temporaryNode) {
        qmp.deleteBlockNodes(List.of(temporaryNode));
        daemon.removeExport(temporaryNode, List.of(temporaryNode));
    }
}
