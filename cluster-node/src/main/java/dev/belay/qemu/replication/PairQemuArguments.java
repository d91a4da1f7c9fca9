package dev.belay.qemu.replication;

import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.node.ObjectNode;

/**
 * Builds the QEMU identifiers, command lines and block nodes for a VM that is replicated across a
 * pair of servers. In this class, "node" always means a QEMU block node. Identifiers include the
 * secondary's epoch ({@code eS}), a replica number that is never reused.
 *
 * <p>The block graph depends on the role. In lockstep, the guest runs on both a primary and a
 * secondary. A mirrored guest runs on one server and also writes its disks to a mirror on the
 * other. A borrowing guest uses only the mirror's disks, because its local disks are outdated.
 *
 * <pre>
 *  primary    vd0 (raw) → qc0.eS (quorum)       → own0.eS ({@link LocalRoute}) → storage daemon
 *                                               → rep0.eS (replication) → repn0.eS (nbd) → relay → secondary
 *  mirrored   vd0 (raw) → qc0.eS (quorum)       → own0.eS ({@link LocalRoute}) → storage daemon
 *                                               → repn0.eS (nbd) → the mirror's storage daemon
 *  borrowing  vd0 (raw) → lent0.eS (nbd) → the mirror's storage daemon
 *  secondary  vd0 (raw) → colo0 (quorum) → childs0 (replication) → active0 → hidden0 → parent0 (nbd) → storage daemon
 * </pre>
 *
 * <p>Once a mirror has become a secondary, the quorum's second child is {@code via0.eS} (raw),
 * which leads to either {@code repn0.eS}, or {@code rep0.eS} and {@code sec0.eS}.
 *
 * <p>The primary's writes reach the secondary's disk copy through the secondary's QEMU, which keeps
 * the old data in {@code hidden} until the next checkpoint. The secondary's own writes go to {@code
 * active}. Both disk copies therefore contain only the primary's writes. Each QEMU also has a
 * direct connection to its local disk copy (not shown), which stays idle until the pair is
 * dissolved.
 */
public final class PairQemuArguments {
    private static final String EXPORT_PREFIX = "vd";

    private PairQemuArguments() {}

    // --- Names ---------------------------------------------------------------------------------

    /** Identifies QEMU's {@code blockdev-mirror} job, which copies a disk to the peer. */
    public static String copyJobId(int diskIndex, Epoch epoch) {
        return "mirror" + diskIndex + "." + epoch;
    }

    /** Identifies the primary's connection to the peer's disk. */
    public static String remoteNodeName(int diskIndex, Epoch epoch) {
        return "repn" + diskIndex + "." + epoch;
    }

    /** Identifies the connection to a secondary that began as a mirror. */
    public static String secondaryNodeName(int diskIndex, Epoch epoch) {
        return "sec" + diskIndex + "." + epoch;
    }

    /** Identifies the node that switches between a mirror and the secondary that it became. */
    public static String switchNodeName(int diskIndex, Epoch epoch) {
        return "via" + diskIndex + "." + epoch;
    }

    /** Identifies the connection that carries the initial sync to the peer's disk. */
    public static String initialSyncNodeName(int diskIndex, Epoch epoch) {
        return "fill" + diskIndex + "." + epoch;
    }

    /** Identifies the connection that copies only the changed blocks to the peer's disk. */
    public static String resyncNodeName(int diskIndex, Epoch epoch) {
        return "chg" + diskIndex + "." + epoch;
    }

    /**
     * Identifies the node that copies a block to the peer before the guest overwrites it locally.
     */
    public static String copyBeforeWriteNodeName(int diskIndex, Epoch epoch) {
        return "kept" + diskIndex + "." + epoch;
    }

    /** Identifies a guest's connection to a disk that it borrows from the mirror. */
    public static String borrowedDiskNodeName(int diskIndex, Epoch epoch) {
        return "lent" + diskIndex + "." + epoch;
    }

    /**
     * Identifies the export through which the primary requests and reads the checksums of the
     * peer's disk copy.
     */
    public static String checksumExportName(int diskIndex) {
        return "sums" + diskIndex;
    }

    /**
     * Identifies the bitmap of the blocks that differed when the two disk copies were compared, or
     * that were written since.
     */
    public static String diffBitmapName(Epoch epoch) {
        return "differs." + epoch;
    }

    /**
     * Identifies a node that has the size of a disk but stores no data. Writing to it populates a
     * bitmap.
     */
    public static String scratchNodeName(int diskIndex, Epoch epoch) {
        return "scr" + diskIndex + "." + epoch;
    }

    public static String changeMapExportName(int diskIndex) {
        return "changes" + diskIndex;
    }

    public static String resyncJobId(int diskIndex, Epoch epoch) {
        return "refill" + diskIndex + "." + epoch;
    }

    /**
     * Identifies the bitmap of blocks that the peer may be missing. Belay 0.2.0 used the prefix
     * {@code missed}; its bitmaps omit unflushed writes and must not be reused.
     */
    public static String missedWritesBitmapName(Epoch epoch) {
        return "lacks." + epoch;
    }

    /** Returns whether the node connects a primary to the peer's disks. */
    public static boolean isPeerDiskNode(String nodeName, Epoch epoch) {
        return nodeName.matches("(repn|sec|fill|chg|lent)\\d+\\." + epoch);
    }

    /**
     * Identifies the primary's second connection to its local disk copy. The quorum node needs its
     * own connection, because it cannot share a connection with the {@code vd} node.
     */
    public static String localNodeName(int diskIndex, Epoch epoch) {
        return "own" + diskIndex + "." + epoch;
    }

    static String localNbdNodeName(int diskIndex, Epoch epoch) {
        return "ownn" + diskIndex + "." + epoch;
    }

    static String localRingNodeName(int diskIndex, Epoch epoch) {
        return "ownr" + diskIndex + "." + epoch;
    }

    /** Returns the nodes between a quorum node and the local disk copy, in deletion order. */
    public static List<String> localNodeNames(int diskIndex, Epoch epoch) {
        return List.of(
                localNodeName(diskIndex, epoch),
                localRingNodeName(diskIndex, epoch),
                localNbdNodeName(diskIndex, epoch));
    }

    public static int diskIndexOfLocalNode(String name) {
        return Integer.parseInt(name, "own".length(), name.indexOf('.'), 10);
    }

    public static String replicationNodeName(int diskIndex, Epoch epoch) {
        return "rep" + diskIndex + "." + epoch;
    }

    public static String quorumNodeName(int diskIndex, Epoch epoch) {
        return "qc" + diskIndex + "." + epoch;
    }

    public static String placeholderNodeName(int diskIndex, Epoch epoch) {
        return "gap" + diskIndex + "." + epoch;
    }

    /** Returns the placeholder node and its child, in deletion order. */
    public static List<String> placeholderNodeNames(int diskIndex, Epoch epoch) {
        return List.of(placeholderNodeName(diskIndex, epoch), nullNodeName(diskIndex, epoch));
    }

    private static String nullNodeName(int diskIndex, Epoch epoch) {
        return "gapn" + diskIndex + "." + epoch;
    }

    /** Returns the nodes that a primary adds to sync and replicate a disk, in deletion order. */
    public static List<String> primaryNodeNames(int diskIndex, Epoch epoch) {
        return List.of(
                quorumNodeName(diskIndex, epoch),
                switchNodeName(diskIndex, epoch),
                replicationNodeName(diskIndex, epoch),
                secondaryNodeName(diskIndex, epoch),
                remoteNodeName(diskIndex, epoch),
                initialSyncNodeName(diskIndex, epoch),
                resyncNodeName(diskIndex, epoch),
                localNodeName(diskIndex, epoch),
                localRingNodeName(diskIndex, epoch),
                localNbdNodeName(diskIndex, epoch),
                placeholderNodeName(diskIndex, epoch),
                nullNodeName(diskIndex, epoch),
                scratchNodeName(diskIndex, epoch));
    }

    public static String secondaryExportName(int diskIndex) {
        return EXPORT_PREFIX + diskIndex;
    }

    public static String migrationUri(String host, int port) {
        return "tcp:" + endpoint(host, port);
    }

    public static String endpoint(String host, int port) {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }

    /**
     * Identifies the secondary's connection to its disk copy. The primary's writes also use this
     * connection.
     */
    public static String parentNodeName(int diskIndex) {
        return "parent" + diskIndex;
    }

    /** Identifies the secondary's view of a disk, which each checkpoint resets. */
    public static String checkpointedNodeName(int diskIndex) {
        return "colo" + diskIndex;
    }

    static List<String> secondaryNodeNames(int diskIndex) {
        return List.of(
                checkpointedNodeName(diskIndex),
                "childs" + diskIndex,
                "active" + diskIndex,
                "hidden" + diskIndex,
                parentNodeName(diskIndex),
                checksumExportName(diskIndex),
                changeMapExportName(diskIndex));
    }

    /**
     * Identifies the filter that adjusts TCP sequence numbers in a QEMU that took over from a
     * primary of Belay 0.3.0.
     */
    public static String rewriterId(int nicIndex) {
        return "rew0-" + nicIndex;
    }

    /** Identifies the filter that injects the relay's markers, and its character device. */
    public static String markerId(int nicIndex) {
        return "marker-" + nicIndex;
    }

    static List<String> secondaryFilterObjectIds(int nicIndex) {
        return List.of(markerId(nicIndex), "f2-" + nicIndex, "f1-" + nicIndex);
    }

    public static List<String> secondaryChardevs(int nicIndex) {
        return List.of("red0-" + nicIndex, "red1-" + nicIndex);
    }

    // --- The secondary's command line ----------------------------------------------------------

    /**
     * Returns the command line of a migration target, which has the same virtual hardware as the
     * source.
     *
     * @param placeholderSizes maps disk index to size in bytes, for the disks that QEMU cannot open
     *     yet
     */
    public static List<String> migrationTargetArgs(
            QemuSettings settings,
            String machineType,
            Manifest manifest,
            ReplicaFiles files,
            Map<Integer, Long> placeholderSizes) {
        var spec = manifest.spec();
        // The guest starts paused, and is resumed only once the cluster has committed the
        // migration.
        var args =
                QemuCommand.qemuArgs(
                        settings,
                        machineType,
                        spec,
                        files,
                        manifest.taps(),
                        diskIndex -> diskNodeArgs(settings, manifest, placeholderSizes, diskIndex));
        args.addAll(List.of("-incoming", "defer"));
        return args;
    }

    /**
     * Returns the arguments for a disk's block nodes, using a placeholder while another server has
     * the disk open.
     */
    public static List<String> diskNodeArgs(
            QemuSettings settings,
            Manifest manifest,
            Map<Integer, Long> placeholderSizes,
            int diskIndex) {
        var size = placeholderSizes.get(diskIndex);
        var epoch = manifest.replicaId().epoch();
        return size == null
                ? QemuCommand.localDiskArgs(
                        settings, epoch, manifest.spec(), diskIndex, manifest.nbdPort())
                : placeholderArgs(diskIndex, epoch, size);
    }

    private static List<String> placeholderArgs(int diskIndex, Epoch epoch, long size) {
        var args = new ArrayList<String>();
        placeholderNodes(diskIndex, epoch, size).forEach(node -> args.addAll(blockdevArgs(node)));
        args.addAll(QemuCommand.topNodeArgs(diskIndex, placeholderNodeName(diskIndex, epoch)));
        return args;
    }

    /**
     * Returns the command line of a secondary. The guest sees the same machine as on the primary;
     * only the disk and NIC backends differ.
     */
    public static List<String> secondaryArgs(
            QemuSettings settings, String machineType, Manifest manifest, ReplicaFiles files) {
        var diskPaths = new DiskCopyPaths(settings);
        var spec = manifest.spec();
        var epoch = manifest.replicaId().epoch();
        var args = QemuCommand.commonArgs(settings, machineType, spec, files, List.of());
        for (var nicIndex = 0; nicIndex < spec.nics().size(); nicIndex++) {
            QemuCommand.addNic(spec, nicIndex, manifest.taps().get(nicIndex), args);
        }
        for (var diskIndex = 0; diskIndex < spec.disks().size(); diskIndex++) {
            var disk = spec.disks().get(diskIndex);
            var port = manifest.nbdPort();
            args.addAll(QemuCommand.localCopyArgs(settings, epoch, spec, diskIndex, port));
            args.addAll(
                    blockdevArgs(
                            QemuCommand.nbdNode(
                                    parentNodeName(diskIndex),
                                    settings.nbdAddress(),
                                    port,
                                    QemuCommand.exportName(spec, diskIndex, epoch))));
            if (disk.isTpm()) {
                // The TPM's disk bypasses QEMU's replication. Belay writes to that disk at
                // arbitrary times, which would break the replication.
                args.addAll(
                        QemuCommand.topNodeArgs(
                                diskIndex, QemuCommand.localCopyNodeName(diskIndex, epoch)));
                continue;
            }
            args.addAll(
                    blockdevArgs(
                            overlayNode(
                                    files,
                                    "hidden" + diskIndex,
                                    diskPaths.hiddenOverlay(spec.name(), disk, epoch),
                                    parentNodeName(diskIndex))));
            args.addAll(
                    blockdevArgs(
                            overlayNode(
                                    files,
                                    "active" + diskIndex,
                                    diskPaths.activeOverlay(spec.name(), disk, epoch),
                                    "hidden" + diskIndex)));
            // top-id must refer to the topmost node, or the first checkpoint fails silently.
            args.addAll(
                    blockdevArgs(
                            QmpClient.arguments()
                                    .put("driver", "replication")
                                    .put("node-name", "childs" + diskIndex)
                                    .put("mode", "secondary")
                                    .put("top-id", QemuCommand.topNodeName(diskIndex))
                                    .put("file", "active" + diskIndex)));
            args.addAll(
                    blockdevArgs(
                            newQuorumNode(
                                    checkpointedNodeName(diskIndex),
                                    1,
                                    List.of("childs" + diskIndex))));
            // QEMU reads the flash at startup, when the replication node still rejects all I/O.
            args.addAll(
                    QemuCommand.topNodeArgs(
                            diskIndex,
                            disk.isUefiVariableStore()
                                    ? QemuCommand.localCopyNodeName(diskIndex, epoch)
                                    : checkpointedNodeName(diskIndex)));
            args.addAll(QemuCommand.diskDeviceArgs(spec, diskIndex));
        }
        for (var nicIndex = 0; nicIndex < spec.nics().size(); nicIndex++) {
            args.addAll(secondaryFilterArgs(settings.nbdAddress(), nicIndex));
        }
        args.addAll(List.of("-incoming", "defer"));
        return args;
    }

    private static List<String> blockdevArgs(ObjectNode node) {
        return List.of("-blockdev", node.toString());
    }

    private static ObjectNode overlayNode(
            ReplicaFiles files, String name, Path file, String backingNode) {
        var node = QmpClient.arguments().put("driver", "qcow2").put("node-name", name);
        node.set("file", UnflushedOverlays.blockdevOptions(files, name, file));
        return node.put("backing", backingNode);
    }

    private static List<String> secondaryFilterArgs(String host, int nicIndex) {
        var listenOptions =
                ",host=" + QemuCommand.escapeOption(host) + ",port=0,server=on,wait=off";
        var filterOptions =
                ",id=%s-" + nicIndex + ",netdev=hn" + nicIndex + ",queue=%s,vnet_hdr_support=on%s";
        return List.of(
                "-chardev",
                "socket,id=red0-" + nicIndex + listenOptions,
                "-chardev",
                "socket,id=red1-" + nicIndex + listenOptions,
                "-object",
                "filter-redirector"
                        + filterOptions.formatted("f1", "tx", ",indev=red0-" + nicIndex),
                "-object",
                "filter-redirector"
                        + filterOptions.formatted("f2", "rx", ",outdev=red1-" + nicIndex),
                "-chardev",
                "socket,id=" + markerId(nicIndex) + listenOptions,
                // Output passes the filters from last to first, so f2 returns the marker.
                "-object",
                "filter-redirector"
                        + filterOptions.formatted("marker", "rx", ",indev=" + markerId(nicIndex)));
    }

    // --- The primary's nodes -------------------------------------------------------------------

    /** Returns a node that connects to a disk that the secondary's QEMU exports. */
    public static ObjectNode secondaryDiskNode(
            String nodeName, int diskIndex, PairAddress peerAddress) {
        return QemuCommand.nbdNode(
                nodeName,
                peerAddress.host(),
                peerAddress.nbdPort(),
                secondaryExportName(diskIndex));
    }

    /**
     * Returns a node that connects directly to a mirror's storage daemon. Unlike a secondary, a
     * mirror runs no guest, so the writes need not pass through a QEMU.
     */
    public static ObjectNode mirrorDiskNode(
            String nodeName,
            Manifest primary,
            int diskIndex,
            Epoch epoch,
            PairAddress peerAddress) {
        return QemuCommand.nbdNode(
                nodeName,
                peerAddress.host(),
                peerAddress.nbdPort(),
                QemuCommand.exportName(primary.spec(), diskIndex, epoch));
    }

    public static ObjectNode replicationNode(int diskIndex, Epoch epoch, String peerNode) {
        return QmpClient.arguments()
                .put("driver", "replication")
                .put("node-name", replicationNodeName(diskIndex, epoch))
                .put("mode", "primary")
                .put("file", peerNode);
    }

    public static ObjectNode switchNode(int diskIndex, Epoch epoch, String child) {
        return rawNode(switchNodeName(diskIndex, epoch), child);
    }

    /** Returns a node whose child can be replaced by reopening it. */
    static ObjectNode rawNode(String name, String child) {
        return QmpClient.arguments()
                .put("driver", "raw")
                .put("node-name", name)
                .put("discard", "unmap")
                .put("file", child);
    }

    /**
     * Returns a quorum node that acknowledges a write only when both copies have it. If one copy
     * sufficed, the guest could continue without its peer before the cluster has allowed that.
     */
    public static ObjectNode quorumNode(int diskIndex, Epoch epoch, String peerNode) {
        return newQuorumNode(
                        quorumNodeName(diskIndex, epoch),
                        2,
                        List.of(localNodeName(diskIndex, epoch), peerNode))
                .put("discard", "unmap");
    }

    private static ObjectNode newQuorumNode(String name, int threshold, List<String> children) {
        var node =
                QmpClient.arguments()
                        .put("driver", "quorum")
                        .put("node-name", name)
                        .put("vote-threshold", threshold)
                        .put("read-pattern", "fifo");
        children.forEach(node.putArray("children")::add);
        return node;
    }

    /**
     * Returns the nodes of a placeholder, which stands in for an unavailable disk. A placeholder is
     * also needed to remove the second child of a quorum node, because QEMU requires that enough
     * children remain for the vote threshold.
     *
     * <p>The placeholder accepts only flushes. It rejects reads, because the guest would otherwise
     * read zeroes. It rejects writes, because the peer would miss them and no bitmap records missed
     * writes yet. A rejected write pauses the guest and is retried later.
     */
    public static List<ObjectNode> placeholderNodes(int diskIndex, Epoch epoch, long size) {
        var failingNode =
                QmpClient.arguments()
                        .put("driver", "blkdebug")
                        .put("node-name", placeholderNodeName(diskIndex, epoch))
                        .put("image", nullNodeName(diskIndex, epoch));
        var errors = failingNode.putArray("inject-error");
        for (var iotype : List.of("read", "write", "write-zeroes", "discard")) {
            errors.addObject().put("event", "none").put("iotype", iotype);
        }
        return List.of(
                QmpClient.arguments()
                        .put("driver", "null-co")
                        .put("node-name", nullNodeName(diskIndex, epoch))
                        .put("size", size)
                        .put("read-zeroes", true),
                failingNode);
    }

    // --- Validation ---

    /**
     * Adds a message for each reason why the VM cannot run in lockstep (protection level SYSTEM).
     */
    public static void validateForLockstep(VmSpec spec, List<String> problems) {
        for (DiskSpec disk : spec.disks()) {
            if (disk.kind() != DiskKind.MIRRORED) {
                problems.add(
                        "Disk '"
                                + disk.name()
                                + "' is "
                                + disk.kind()
                                + ", but level SYSTEM requires a copy of every disk on each server. Make the disk MIRRORED or use level RESTART.");
            }
        }
    }
}
