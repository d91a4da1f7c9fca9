package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.DiskCopyPaths;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Names, command lines and block nodes of a pair in lockstep. Everything is named after the
 * secondary's epoch, which is never used again.
 *
 * <pre>
 *  primary    vd0 (raw) → qc0.eS (quorum, both) → own0.eS (nbd) → storage daemon
 *                                               → rep0.eS (replication) → repn0.eS (nbd) → secondary
 *  mirrored   vd0 (raw) → qc0.eS (quorum, both) → own0.eS (nbd) → storage daemon
 *                                               → repn0.eS (nbd) → the mirror's storage daemon
 *  borrowing  vd0 (raw) → lent0.eS (nbd) → the mirror's storage daemon
 *  secondary  vd0 (raw) → colo0 (quorum) → childs0 (replication) → active0 → hidden0 → parent0 (nbd) → storage daemon
 * </pre>
 *
 * <p>What the primary writes reaches the secondary's leg through the secondary's QEMU, which keeps
 * the old bytes in {@code hidden} until the next checkpoint; what the secondary itself writes goes
 * into {@code active}. So both legs hold what the primary wrote, and nothing else. Meanwhile the
 * node that an ordinary replica's {@code vd} stands on waits idle at both, for the time after the
 * pair.
 */
public final class PairCommand {
    /** Name under which the secondary's NBD server shows a disk. */
    private static final String EXPORT_PREFIX = "vd";

    private PairCommand() {}

    // --- Names ---------------------------------------------------------------------------------

    static String mirrorJobId(int diskIndex, Epoch epoch) {
        return "mirror" + diskIndex + "." + epoch;
    }

    /** The primary's way to the secondary's disk. */
    public static String remoteNodeName(int diskIndex, Epoch epoch) {
        return "repn" + diskIndex + "." + epoch;
    }

    /** Its first way to a mirror's, by which that is filled. */
    static String initialSyncNodeName(int diskIndex, Epoch epoch) {
        return "fill" + diskIndex + "." + epoch;
    }

    /** Its second way, by which only what has changed is copied. */
    static String resyncNodeName(int diskIndex, Epoch epoch) {
        return "chg" + diskIndex + "." + epoch;
    }

    /** Has a block copied to the other server before the guest writes over it here. */
    static String copyBeforeWriteNodeName(int diskIndex, Epoch epoch) {
        return "kept" + diskIndex + "." + epoch;
    }

    /** Its way to a mirror's when its own are outdated. */
    public static String borrowedNodeName(int diskIndex, Epoch epoch) {
        return "lent" + diskIndex + "." + epoch;
    }

    /** Under which a secondary's or mirror's server tells what its copy of a disk holds. */
    static String checksumExportName(int diskIndex) {
        return "sums" + diskIndex;
    }

    /**
     * Notes where the other server's disks differed when they were compared, and what was written
     * since.
     */
    static String diffBitmapName(Epoch epoch) {
        return "differs." + epoch;
    }

    /** Nothing but a disk's size: writes to it fill a bitmap. */
    static String scratchNodeName(int diskIndex, Epoch epoch) {
        return "scr" + diskIndex + "." + epoch;
    }

    static String resyncJobId(int diskIndex, Epoch epoch) {
        return "refill" + diskIndex + "." + epoch;
    }

    /**
     * Notes which blocks the peer of this epoch may lack. 0.2.0's "missed" omits unflushed writes,
     * so it is never used.
     */
    public static String missedWritesBitmapName(Epoch epoch) {
        return "lacks." + epoch;
    }

    /** Whether a node leads from a primary to the other server's disks. */
    static boolean isPeerDiskNode(String node, Epoch epoch) {
        return node.matches("(repn|fill|chg|lent)\\d+\\." + epoch);
    }

    /** The primary's second way to its own leg: a quorum does not share the first with vd. */
    public static String localNodeName(int diskIndex, Epoch epoch) {
        return "own" + diskIndex + "." + epoch;
    }

    static String replicationNodeName(int diskIndex, Epoch epoch) {
        return "rep" + diskIndex + "." + epoch;
    }

    public static String quorumNodeName(int diskIndex, Epoch epoch) {
        return "qc" + diskIndex + "." + epoch;
    }

    /** Stands in a quorum for a child that is gone. */
    public static String placeholderNodeName(int diskIndex, Epoch epoch) {
        return "gap" + diskIndex + "." + epoch;
    }

    /** That and what is below it, in the order in which they can be deleted. */
    static List<String> placeholderNodeNames(int diskIndex, Epoch epoch) {
        return List.of(placeholderNodeName(diskIndex, epoch), nullNodeName(diskIndex, epoch));
    }

    private static String nullNodeName(int diskIndex, Epoch epoch) {
        return "gapn" + diskIndex + "." + epoch;
    }

    /** Every node that a primary has for its pair, in the order in which they can be deleted. */
    static List<String> primaryNodeNames(int diskIndex, Epoch epoch) {
        return List.of(
                quorumNodeName(diskIndex, epoch),
                replicationNodeName(diskIndex, epoch),
                remoteNodeName(diskIndex, epoch),
                initialSyncNodeName(diskIndex, epoch),
                resyncNodeName(diskIndex, epoch),
                localNodeName(diskIndex, epoch),
                placeholderNodeName(diskIndex, epoch),
                nullNodeName(diskIndex, epoch),
                scratchNodeName(diskIndex, epoch));
    }

    static String secondaryExportName(int diskIndex) {
        return EXPORT_PREFIX + diskIndex;
    }

    /** Where QEMU sends a guest's memory, or waits for it. */
    static String migrationUri(String host, int port) {
        return "tcp:" + endpoint(host, port);
    }

    /** An IPv6 address needs its brackets. */
    static String endpoint(String host, int port) {
        return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
    }

    /** A secondary's way to its leg, through which its primary writes too. */
    static String parentNodeName(int diskIndex) {
        return "parent" + diskIndex;
    }

    static List<String> secondaryNodeNames(int diskIndex) {
        return List.of("colo" + diskIndex, "childs" + diskIndex, "active" + diskIndex, "hidden" + diskIndex, parentNodeName(diskIndex), checksumExportName(diskIndex));
    }

    /** A primary's ends of a card's connections to the secondary. */
    static List<String> peerChardevs(int nic) {
        return List.of("mirror0-" + nic, "compare1-" + nic);
    }

    static List<String> primaryChardevs(int nic) {
        return List.of(
                "mirror0-" + nic,
                "compare1-" + nic,
                // A client before its server.
                "compare0in-" + nic,
                "compare0-" + nic,
                "compareout0-" + nic,
                "compareout-" + nic);
    }

    /** The compare object before its thread and its sockets. */
    static List<String> primaryObjects(int nic) {
        return List.of(
                "comp0-" + nic, "iocmp-" + nic, "m0-" + nic, "redire0-" + nic, "redire1-" + nic);
    }

    /** Stays in a secondary that took over, for the sequence numbers of its live connections. */
    static String rewriterId(int nic) {
        return "rew0-" + nic;
    }

    static List<String> secondaryObjects(int nic) {
        return List.of("f2-" + nic, "f1-" + nic);
    }

    static List<String> secondaryChardevs(int nic) {
        return List.of("red0-" + nic, "red1-" + nic);
    }

    // --- The secondary's command line ----------------------------------------------------------

    /**
     * The same machine as that of a VM that runs on another server, to go on with it.
     *
     * @param placeholderSizes sizes in bytes of the disks, by their numbers, that QEMU cannot open yet
     */
    public static List<String> migrationTargetArgs(
            QemuSettings settings,
            String machine,
            Manifest manifest,
            ReplicaFiles files,
            Map<Integer, Long> placeholderSizes) {
        var spec = manifest.spec();
        // Like any other it is continued by a command, here when the journal has picked it.
        var args =
                QemuCommand.qemuArgs(
                        settings,
                        machine,
                        spec,
                        files,
                        manifest.taps(),
                        diskIndex -> diskNodeArgs(settings, manifest, placeholderSizes, diskIndex));
        args.addAll(List.of("-incoming", "defer"));
        return args;
    }

    /** The block nodes of a disk, which is a placeholder while another server has it open. */
    public static List<String> diskNodeArgs(
            QemuSettings settings, Manifest manifest, Map<Integer, Long> placeholderSizes, int diskIndex) {
        var size = placeholderSizes.get(diskIndex);
        var epoch = manifest.runRight().epoch();
        return size == null
                ? QemuCommand.localDiskArgs(settings, epoch, manifest.spec(), diskIndex, manifest.nbdPort())
                : placeholderArgs(diskIndex, epoch, size);
    }

    private static List<String> placeholderArgs(int diskIndex, Epoch epoch, long size) {
        var nodes = new ArrayList<String>();
        placeholderNodes(diskIndex, epoch, size).forEach(node -> nodes.addAll(blockdevArgs(node)));
        nodes.addAll(QemuCommand.topNodeArgs(diskIndex, placeholderNodeName(diskIndex, epoch)));
        return nodes;
    }

    /** The same machine as the primary's; its disks and cards differ below what the guest sees. */
    public static List<String> secondaryArgs(
            QemuSettings settings, String machine, Manifest manifest, ReplicaFiles files) {
        var diskPaths = new DiskCopyPaths(settings);
        var spec = manifest.spec();
        var epoch = manifest.runRight().epoch();
        var args = QemuCommand.commonArgs(settings, machine, spec, files, List.of());
        for (var nic = 0; nic < spec.nics().size(); nic++) {
            QemuCommand.addNic(spec, nic, manifest.taps().get(nic), args);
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
                // The node writes this disk at any time, which replication does not survive.
                args.addAll(QemuCommand.topNodeArgs(diskIndex, QemuCommand.localCopyName(diskIndex, epoch)));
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
            // The name of the topmost node: with any other the first checkpoint fails silently.
            args.addAll(
                    blockdevArgs(
                            QmpClient.arguments()
                                    .put("driver", "replication")
                                    .put("node-name", "childs" + diskIndex)
                                    .put("mode", "secondary")
                                    .put("top-id", QemuCommand.topNodeName(diskIndex))
                                    .put("file", "active" + diskIndex)));
            args.addAll(blockdevArgs(newQuorumNode("colo" + diskIndex, 1, List.of("childs" + diskIndex))));
            args.addAll(QemuCommand.topNodeArgs(diskIndex, "colo" + diskIndex));
            args.addAll(QemuCommand.diskDeviceArgs(spec, diskIndex));
        }
        for (var nic = 0; nic < spec.nics().size(); nic++) {
            args.addAll(secondaryFilterArgs(settings.nbdAddress(), nic));
        }
        args.addAll(List.of("-incoming", "defer"));
        return args;
    }

    private static List<String> blockdevArgs(ObjectNode node) {
        return List.of("-blockdev", node.toString());
    }

    private static ObjectNode overlayNode(ReplicaFiles files, String name, Path file, String backingNode) {
        var node = QmpClient.arguments().put("driver", "qcow2").put("node-name", name);
        node.set("file", UnflushedOverlays.fileNode(files, name, file));
        return node.put("backing", backingNode);
    }

    private static List<String> secondaryFilterArgs(String host, int nic) {
        var listenOptions = ",host=" + QemuCommand.escapeOption(host) + ",port=0,server=on,wait=off";
        var filterOptions = ",id=%s-" + nic + ",netdev=hn" + nic + ",queue=%s,vnet_hdr_support=on%s";
        return List.of(
                "-chardev",
                "socket,id=red0-" + nic + listenOptions,
                "-chardev",
                "socket,id=red1-" + nic + listenOptions,
                "-object",
                "filter-redirector" + filterOptions.formatted("f1", "tx", ",indev=red0-" + nic),
                "-object",
                "filter-redirector" + filterOptions.formatted("f2", "rx", ",outdev=red1-" + nic),
                "-object",
                "filter-rewriter" + filterOptions.formatted("rew0", "all", ""));
    }

    // --- The primary's nodes -------------------------------------------------------------------

    static ObjectNode remoteNode(String node, int diskIndex, PairAddress peerAddress) {
        return QemuCommand.nbdNode(node, peerAddress.host(), peerAddress.nbdPort(), secondaryExportName(diskIndex));
    }

    /** To a mirror, whose storage daemon is reached itself: no guest reads it meanwhile. */
    static ObjectNode mirrorNode(
            String node, Manifest primary, int diskIndex, Epoch epoch, PairAddress peerAddress) {
        return QemuCommand.nbdNode(
                node, peerAddress.host(), peerAddress.nbdPort(), QemuCommand.exportName(primary.spec(), diskIndex, epoch));
    }

    static ObjectNode localNode(QemuSettings settings, Manifest primary, int diskIndex, Epoch epoch) {
        return QemuCommand.localNode(
                localNodeName(diskIndex, epoch),
                settings,
                primary.runRight().epoch(),
                primary.spec(),
                diskIndex,
                primary.nbdPort());
    }

    static ObjectNode replicationNode(int diskIndex, Epoch epoch) {
        return QmpClient.arguments()
                .put("driver", "replication")
                .put("node-name", replicationNodeName(diskIndex, epoch))
                .put("mode", "primary")
                .put("file", remoteNodeName(diskIndex, epoch));
    }

    /**
     * Both must have a write before the guest hears of it. With one of two it would go on alone
     * before anybody has decided that it may.
     */
    public static ObjectNode quorumNode(int diskIndex, Epoch epoch, String peerNode) {
        return newQuorumNode(quorumNodeName(diskIndex, epoch), 2, List.of(localNodeName(diskIndex, epoch), peerNode)).put("discard", "unmap");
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
     * Stands in a quorum only to be counted and flushed, so that the second child can be taken out:
     * it refuses to be read, or the guest would get zeroes, and to be written, or a write would be
     * acknowledged that the first child alone has, and that no bitmap knows of yet. The guest is
     * paused by such a write, which is kept.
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

    // --- What lockstep cannot do ---------------------------------------------------------------

    /** In sentences, why this spec cannot run at level SYSTEM. */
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
