package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.qmp.QmpClient;
import java.nio.file.Path;
import java.util.List;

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
     * Returns the storage daemon's block nodes, children before parents. The top node, {@code
     * leg<index>}, represents this server's copy of the disk.
     */
    static List<ObjectNode> forStorageDaemon(DiskSpec disk, int diskIndex, Path path) {
        return List.of(
                fileNode(disk, "file" + diskIndex, path),
                exclusiveLockNode(disk, diskIndex).put("image", "file" + diskIndex),
                blockNode(disk, DiskFiles.formatOf(disk), "leg" + diskIndex)
                        .put("file", "lock" + diskIndex));
    }

    static ObjectNode forFastPath(String nodeName, DiskSpec disk, int diskIndex, Path path) {
        if (disk.kind() == DiskKind.MIRRORED) {
            return fileNode(disk, nodeName, path).put("locking", "off");
        }
        return blockNode(disk, DiskFiles.formatOf(disk), nodeName)
                .set(
                        "file",
                        exclusiveLockNode(disk, diskIndex)
                                .set("image", fileNode(disk, "file" + diskIndex, path)));
    }

    private static ObjectNode fileNode(DiskSpec disk, String nodeName, Path path) {
        boolean useDirectIo = DiskFiles.supportsDirectIo(path);
        var file = blockNode(disk, "file", nodeName).put("filename", path.toString());
        // Without locks, a second writer would go undetected. Only an ephemeral disk can do without
        // a lock, because no other process uses its file.
        file.put("locking", disk.kind() == DiskKind.EPHEMERAL ? "auto" : "on");
        // Never use io_uring, because its writes can complete after the process has been killed
        // (safety rules 6, 19).
        file.put("aio", useDirectIo ? "native" : "threads");
        file.putObject("cache").put("direct", useDirectIo);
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
