package dev.belay.qemu.replica;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.StoredJson;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.storage.DiskStorage;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/**
 * Builds the QEMU block nodes that open a disk's file. Normally the storage daemon opens the file.
 * With the {@code fastPath} option, QEMU opens it directly.
 *
 * <p>If a fast-path disk is writable and not mirrored, the daemon closes the file, and QEMU takes
 * the file lock (safety rule 21).
 *
 * <p>If a fast-path disk is mirrored, its file stays open in both processes. This is safe because
 * the file is a raw image. The daemon holds the lock and writes any data that is copied from
 * another server.
 */
public final class DiskNodes {
    private DiskNodes() {}

    /** Returns true if the daemon must close the disk before QEMU opens it. */
    public static boolean isOpenOnlyInQemu(DiskSpec disk) {
        return disk.fastPath() && disk.kind() != DiskKind.MIRRORED && !disk.readOnly();
    }

    /**
     * Returns the name of the daemon's node below {@code leg<index>}, as it is without a backup.
     */
    public static String contentNodeName(DiskSpec disk, int diskIndex) {
        return (hasFormatNode(disk) ? "image" : "lock") + diskIndex;
    }

    /** A backup inserts its nodes below the top node, where the data must be in raw form. */
    private static boolean hasFormatNode(DiskSpec disk) {
        return disk.isWritableShared() && !disk.format().equals("raw");
    }

    /** Returns the names of the nodes that the daemon may have for a disk, parents first. */
    public static List<String> nodeNames(int diskIndex) {
        return Stream.of("leg", "image", "lock", "file").map(name -> name + diskIndex).toList();
    }

    /**
     * Returns the storage daemon's block nodes, children before parents. The top node, {@code
     * leg<index>}, represents this server's copy of the disk.
     */
    static List<ObjectNode> forStorageDaemon(DiskSpec disk, int diskIndex, DiskStorage storage) {
        var nodes = new ArrayList<ObjectNode>();
        nodes.add(fileNode(disk, "file" + diskIndex, storage));
        nodes.add(exclusiveLockNode(disk, diskIndex).put("image", "file" + diskIndex));
        var topFormat = DiskFiles.formatOf(disk);
        if (hasFormatNode(disk)) {
            nodes.add(
                    blockNode(disk, topFormat, "image" + diskIndex)
                            .put("file", "lock" + diskIndex));
            topFormat = "raw";
        }
        nodes.add(
                blockNode(disk, topFormat, "leg" + diskIndex)
                        .put("file", contentNodeName(disk, diskIndex)));
        return nodes;
    }

    static ObjectNode forFastPath(
            String nodeName, DiskSpec disk, int diskIndex, DiskStorage storage) {
        if (disk.kind() == DiskKind.MIRRORED) {
            return fileNode(disk, nodeName, storage).put("locking", "off");
        }
        return blockNode(disk, DiskFiles.formatOf(disk), nodeName)
                .set(
                        "file",
                        exclusiveLockNode(disk, diskIndex)
                                .set("image", fileNode(disk, "file" + diskIndex, storage)));
    }

    private static ObjectNode fileNode(DiskSpec disk, String nodeName, DiskStorage storage) {
        var file = blockNode(disk, "file", nodeName);
        file.setAll(StoredJson.MAPPER.<ObjectNode>valueToTree(storage.node()));
        // Without locks, a second writer would go undetected. Only an ephemeral disk can do without
        // a lock, because no other process uses its file.
        if (disk.kind() == DiskKind.EPHEMERAL) {
            file.put("locking", "auto");
        }
        if (disk.preallocate()) {
            file.put("discard", "ignore");
        } else if (disk.kind() == DiskKind.MIRRORED) {
            // Mirroring uses QEMU's quorum driver, which ignores discard requests. Let the guest
            // free space by writing zeros instead.
            file.put("detect-zeroes", "unmap");
        }
        return file;
    }

    /**
     * Returns a filter node whose only purpose is to make the file lock exclusive. NBD exports and
     * the raw driver take locks that allow other writers. Without this node, two servers could lock
     * the same file.
     */
    private static ObjectNode exclusiveLockNode(DiskSpec disk, int diskIndex) {
        var node = blockNode(disk, "blkdebug", "lock" + diskIndex);
        node.putArray("unshare-child-perms").add("write").add("resize");
        return node;
    }

    private static ObjectNode blockNode(DiskSpec disk, String driver, String nodeName) {
        var node =
                QmpClient.arguments()
                        .put("driver", driver)
                        .put("node-name", nodeName)
                        .put("discard", "unmap");
        return disk.readOnly() ? node.put("read-only", true) : node;
    }
}
