package dev.belay.qemu.replication;

import dev.belay.model.Epoch;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.RingExports;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Chooses how a primary's quorum nodes reach the local storage daemon: through NBD, or through the
 * faster shared-memory ring. A pair always begins on NBD, so nothing depends on the ring. All
 * methods block, and can be repeated.
 *
 * <pre>
 *  qc0.eS (quorum) → own0.eS (raw) → ownn0.eS (nbd) or ownr0.eS (ring) → storage daemon
 * </pre>
 *
 * <p>Where no ring can be used, {@code own0.eS} is the NBD connection itself.
 */
public record LocalRoute(QemuSettings settings, Replica replica, PairQmp qmp, Epoch peerEpoch) {

    private static final Logger log = LoggerFactory.getLogger(LocalRoute.class);

    /** Returns {@code own0.eS} and what it needs, children first. */
    public static List<ObjectNode> nodes(
            QemuSettings settings, Manifest primary, int diskIndex, Epoch peerEpoch) {
        var id = primary.replicaId();
        var disk = primary.spec().disks().get(diskIndex);
        // Release 0.4.0 could not disconnect these nodes from a hung disk.
        boolean mayUseRing =
                settings.storage().isUpdateFinal().getAsBoolean()
                        && canLeaveFullDisk(primary.spec())
                        && !disk.fastPath()
                        && !disk.isFirmwareStorage()
                        && Files.exists(
                                ReplicaFiles.of(settings.runDir(), id.vm(), id.epoch())
                                        .ringMarker());
        var name =
                mayUseRing
                        ? PairQemuArguments.localNbdNodeName(diskIndex, peerEpoch)
                        : PairQemuArguments.localNodeName(diskIndex, peerEpoch);
        var connection =
                QemuCommand.namedLocalCopyNode(
                        name, settings, id.epoch(), primary.spec(), diskIndex, primary.nbdPort());
        return mayUseRing
                ? List.of(connection, switchNode(diskIndex, peerEpoch, name))
                : List.of(connection);
    }

    /**
     * The ring does not say why a write failed, so an exhausted quota looks like a failed disk.
     * That would restart a VM that cannot move to its mirror's disks.
     */
    private static boolean canLeaveFullDisk(VmSpec spec) {
        return spec.hasOnlyMirroredDisks();
    }

    private static ObjectNode switchNode(int diskIndex, Epoch peerEpoch, String child) {
        return PairQemuArguments.rawNode(
                PairQemuArguments.localNodeName(diskIndex, peerEpoch), child);
    }

    /** A disk stays on NBD if this fails. */
    public void useRingIfPossible() {
        if (Files.notExists(replica.files().ringMarker())) {
            return;
        }
        try {
            for (int diskIndex : disksOn(this::nbdName)) {
                qmp.deleteBlockNodes(List.of(ringName(diskIndex)));

                var socket =
                        new RingExports(settings, replica.files(), replica.storageQmp())
                                .add(diskIndex, ringName(diskIndex));
                qmp.run("blockdev-add", RingExports.clientNode(ringName(diskIndex), socket));
                switchTo(diskIndex, ringName(diskIndex));
                log.info(
                        "{} reaches disk {} through the shared-memory ring",
                        replica.replicaId(),
                        diskIndex);
            }
            if (!disksOn(this::ringName).isEmpty()) {
                replica.setRingPeerEpoch(Optional.of(peerEpoch));
            }
        } catch (IOException | HypervisorException | QmpException e) {
            log.warn(
                    "{} keeps using NBD instead of the shared-memory ring: {}",
                    replica.replicaId(),
                    e.getMessage());
        }
    }

    /**
     * Call this before copying the disks through the quorum nodes, because the ring reports no
     * holes.
     */
    public void useNbd() {
        replica.setRingPeerEpoch(Optional.empty());
        for (int diskIndex : disksOn(this::ringName)) {
            switchTo(diskIndex, nbdName(diskIndex));
            qmp.deleteBlockNodes(List.of(ringName(diskIndex)));
        }
    }

    private List<Integer> disksOn(IntFunction<String> child) {
        var nodes = qmp.blockNodes();
        return replica.spec().mirroredDiskIndexes().stream()
                .filter(diskIndex ->
                        nodes.getOrDefault(
                                        PairQemuArguments.localNodeName(diskIndex, peerEpoch),
                                        Map.of())
                                .containsValue(child.apply(diskIndex)))
                .toList();
    }

    private void switchTo(int diskIndex, String child) {
        qmp.runAll(Stream.of(PairQmp.reopenCommand(switchNode(diskIndex, peerEpoch, child))));
    }

    private String nbdName(int diskIndex) {
        return PairQemuArguments.localNbdNodeName(diskIndex, peerEpoch);
    }

    private String ringName(int diskIndex) {
        return PairQemuArguments.localRingNodeName(diskIndex, peerEpoch);
    }
}
