package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.LegPaths;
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
    private static final String DOOR = "vd";

    private PairCommand() {}

    // --- Names ---------------------------------------------------------------------------------

    static String mirrorJob(int k, Epoch epoch) {
        return "mirror" + k + "." + epoch;
    }

    /** The primary's way to the secondary's disk. */
    public static String remote(int k, Epoch epoch) {
        return "repn" + k + "." + epoch;
    }

    /** Its first way to a mirror's, by which that is filled. */
    static String filling(int k, Epoch epoch) {
        return "fill" + k + "." + epoch;
    }

    /** Its second way, by which only what has changed is copied. */
    static String changed(int k, Epoch epoch) {
        return "chg" + k + "." + epoch;
    }

    /** Has a block copied to the other server before the guest writes over it here. */
    static String kept(int k, Epoch epoch) {
        return "kept" + k + "." + epoch;
    }

    /** Its way to a mirror's when its own are outdated. */
    public static String lent(int k, Epoch epoch) {
        return "lent" + k + "." + epoch;
    }

    /** Under which a secondary's or mirror's server tells what its copy of a disk holds. */
    static String sums(int k) {
        return "sums" + k;
    }

    /**
     * Notes where the other server's disks differed when they were compared, and what was written
     * since.
     */
    static String differs(Epoch epoch) {
        return "differs." + epoch;
    }

    /** Nothing but a disk's size: writes to it fill a bitmap. */
    static String scratch(int k, Epoch epoch) {
        return "scr" + k + "." + epoch;
    }

    static String refillJob(int k, Epoch epoch) {
        return "refill" + k + "." + epoch;
    }

    /**
     * Notes which blocks the peer of this epoch may lack. 0.2.0's "missed" omits unflushed writes,
     * so it is never used.
     */
    public static String missed(Epoch epoch) {
        return "lacks." + epoch;
    }

    /** Whether a node leads from a primary to the other server's disks. */
    static boolean leadsToDisks(String node, Epoch epoch) {
        return node.matches("(repn|fill|chg|lent)\\d+\\." + epoch);
    }

    /** The primary's second way to its own leg: a quorum does not share the first with vd. */
    public static String own(int k, Epoch epoch) {
        return "own" + k + "." + epoch;
    }

    static String replication(int k, Epoch epoch) {
        return "rep" + k + "." + epoch;
    }

    public static String quorum(int k, Epoch epoch) {
        return "qc" + k + "." + epoch;
    }

    /** Stands in a quorum for a child that is gone. */
    public static String standIn(int k, Epoch epoch) {
        return "gap" + k + "." + epoch;
    }

    /** That and what is below it, in the order in which they can be deleted. */
    static List<String> standInNames(int k, Epoch epoch) {
        return List.of(standIn(k, epoch), nothing(k, epoch));
    }

    private static String nothing(int k, Epoch epoch) {
        return "gapn" + k + "." + epoch;
    }

    /** Every node that a primary has for its pair, in the order in which they can be deleted. */
    static List<String> primaryNodes(int k, Epoch epoch) {
        return List.of(
                quorum(k, epoch),
                replication(k, epoch),
                remote(k, epoch),
                filling(k, epoch),
                changed(k, epoch),
                own(k, epoch),
                standIn(k, epoch),
                nothing(k, epoch),
                scratch(k, epoch));
    }

    static String door(int k) {
        return DOOR + k;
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
    static String parent(int k) {
        return "parent" + k;
    }

    static List<String> secondaryNodes(int k) {
        return List.of("colo" + k, "childs" + k, "active" + k, "hidden" + k, parent(k), sums(k));
    }

    /** A primary's ends of a card's connections to the secondary. */
    static List<String> outerChardevs(int nic) {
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
    static String rewriter(int nic) {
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
     * @param elsewhere sizes in bytes of the disks, by their numbers, that QEMU cannot open yet
     */
    public static List<String> target(
            QemuSettings settings,
            String machine,
            Manifest manifest,
            ReplicaFiles files,
            Map<Integer, Long> elsewhere) {
        var spec = manifest.spec();
        // Like any other it is continued by a command, here when the journal has picked it.
        var line =
                QemuCommand.system(
                        settings,
                        machine,
                        spec,
                        files,
                        manifest.taps(),
                        k -> diskNodes(settings, manifest, elsewhere, k));
        line.addAll(List.of("-incoming", "defer"));
        return line;
    }

    /** The block nodes of a disk, which is a placeholder while another server has it open. */
    public static List<String> diskNodes(
            QemuSettings settings, Manifest manifest, Map<Integer, Long> elsewhere, int k) {
        var size = elsewhere.get(k);
        var epoch = manifest.right().epoch();
        return size == null
                ? QemuCommand.onLeg(settings, epoch, manifest.spec(), k, manifest.nbdPort())
                : onStandIn(k, epoch, size);
    }

    private static List<String> onStandIn(int k, Epoch epoch, long size) {
        var nodes = new ArrayList<String>();
        standInNodes(k, epoch, size).forEach(node -> nodes.addAll(node(node)));
        nodes.addAll(QemuCommand.top(k, standIn(k, epoch)));
        return nodes;
    }

    /** The same machine as the primary's; its disks and cards differ below what the guest sees. */
    public static List<String> secondary(
            QemuSettings settings, String machine, Manifest manifest, ReplicaFiles files) {
        var legs = new LegPaths(settings);
        var spec = manifest.spec();
        var epoch = manifest.right().epoch();
        var line = QemuCommand.head(settings, machine, spec, files, List.of());
        for (var nic = 0; nic < spec.nics().size(); nic++) {
            QemuCommand.nic(spec, nic, manifest.taps().get(nic), line);
        }
        for (var k = 0; k < spec.disks().size(); k++) {
            var disk = spec.disks().get(k);
            var port = manifest.nbdPort();
            line.addAll(QemuCommand.leg(settings, epoch, spec, k, port));
            line.addAll(
                    node(
                            QemuCommand.nbd(
                                    parent(k),
                                    settings.nbdAddress(),
                                    port,
                                    QemuCommand.export(spec, k, epoch))));
            if (disk.isTpm()) {
                // The node writes this disk at any time, which replication does not survive.
                line.addAll(QemuCommand.top(k, QemuCommand.leg(k, epoch)));
                continue;
            }
            line.addAll(
                    node(
                            overlay(
                                    files,
                                    "hidden" + k,
                                    legs.hidden(spec.name(), disk, epoch),
                                    parent(k))));
            line.addAll(
                    node(
                            overlay(
                                    files,
                                    "active" + k,
                                    legs.active(spec.name(), disk, epoch),
                                    "hidden" + k)));
            // The name of the topmost node: with any other the first checkpoint fails silently.
            line.addAll(
                    node(
                            QmpClient.arguments()
                                    .put("driver", "replication")
                                    .put("node-name", "childs" + k)
                                    .put("mode", "secondary")
                                    .put("top-id", QemuCommand.vd(k))
                                    .put("file", "active" + k)));
            line.addAll(node(quorum("colo" + k, 1, List.of("childs" + k))));
            line.addAll(QemuCommand.top(k, "colo" + k));
            line.addAll(QemuCommand.device(spec, k));
        }
        for (var nic = 0; nic < spec.nics().size(); nic++) {
            line.addAll(filters(settings.nbdAddress(), nic));
        }
        line.addAll(List.of("-incoming", "defer"));
        return line;
    }

    private static List<String> node(ObjectNode node) {
        return List.of("-blockdev", node.toString());
    }

    private static ObjectNode overlay(ReplicaFiles files, String name, Path file, String below) {
        var node = QmpClient.arguments().put("driver", "qcow2").put("node-name", name);
        node.set("file", UnflushedOverlays.fileNode(files, name, file));
        return node.put("backing", below);
    }

    private static List<String> filters(String host, int nic) {
        var listen = ",host=" + QemuCommand.option(host) + ",port=0,server=on,wait=off";
        var filter = ",id=%s-" + nic + ",netdev=hn" + nic + ",queue=%s,vnet_hdr_support=on%s";
        return List.of(
                "-chardev",
                "socket,id=red0-" + nic + listen,
                "-chardev",
                "socket,id=red1-" + nic + listen,
                "-object",
                "filter-redirector" + filter.formatted("f1", "tx", ",indev=red0-" + nic),
                "-object",
                "filter-redirector" + filter.formatted("f2", "rx", ",outdev=red1-" + nic),
                "-object",
                "filter-rewriter" + filter.formatted("rew0", "all", ""));
    }

    // --- The primary's nodes -------------------------------------------------------------------

    static ObjectNode remoteNode(String node, int k, PairAddress at) {
        return QemuCommand.nbd(node, at.host(), at.disks(), door(k));
    }

    /** To a mirror, whose storage daemon is reached itself: no guest reads it meanwhile. */
    static ObjectNode mirrorNode(
            String node, Manifest primary, int k, Epoch epoch, PairAddress at) {
        return QemuCommand.nbd(
                node, at.host(), at.disks(), QemuCommand.export(primary.spec(), k, epoch));
    }

    static ObjectNode ownNode(QemuSettings settings, Manifest primary, int k, Epoch epoch) {
        return QemuCommand.localNode(
                own(k, epoch),
                settings,
                primary.right().epoch(),
                primary.spec(),
                k,
                primary.nbdPort());
    }

    static ObjectNode replicationNode(int k, Epoch epoch) {
        return QmpClient.arguments()
                .put("driver", "replication")
                .put("node-name", replication(k, epoch))
                .put("mode", "primary")
                .put("file", remote(k, epoch));
    }

    /**
     * Both must have a write before the guest hears of it. With one of two it would go on alone
     * before anybody has decided that it may.
     */
    public static ObjectNode quorumNode(int k, Epoch epoch, String other) {
        return quorum(quorum(k, epoch), 2, List.of(own(k, epoch), other)).put("discard", "unmap");
    }

    private static ObjectNode quorum(String name, int threshold, List<String> children) {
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
    public static List<ObjectNode> standInNodes(int k, Epoch epoch, long size) {
        var refusing =
                QmpClient.arguments()
                        .put("driver", "blkdebug")
                        .put("node-name", standIn(k, epoch))
                        .put("image", nothing(k, epoch));
        var errors = refusing.putArray("inject-error");
        for (var iotype : List.of("read", "write", "write-zeroes", "discard")) {
            errors.addObject().put("event", "none").put("iotype", iotype);
        }
        return List.of(
                QmpClient.arguments()
                        .put("driver", "null-co")
                        .put("node-name", nothing(k, epoch))
                        .put("size", size)
                        .put("read-zeroes", true),
                refusing);
    }

    // --- What lockstep cannot do ---------------------------------------------------------------

    /** In sentences, why this spec cannot run at level SYSTEM. */
    public static void illegal(VmSpec spec, List<String> problems) {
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
