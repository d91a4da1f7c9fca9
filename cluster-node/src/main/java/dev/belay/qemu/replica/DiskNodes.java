package dev.belay.qemu.replica;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.qmp.QmpClient;
import java.nio.file.Path;
import java.util.List;

/**
 * The block nodes that open a disk's file, in the storage daemon or, on the fast path, in QEMU.
 *
 * <p>A mirrored disk is raw, so both can have it open: the daemon keeps the lock and receives
 * syncs. Any other disk is handed over to QEMU with its lock (safety.md 21).
 */
public final class DiskNodes {
    private DiskNodes() {}

    /** Whether the daemon must close the disk before QEMU opens it. */
    public static boolean isHandedOverToQemu(DiskSpec disk) {
        return disk.fastPath() && disk.kind() != DiskKind.MIRRORED && !disk.readOnly();
    }

    /** The daemon's nodes, from the file up. */
    static List<ObjectNode> forStorageDaemon(DiskSpec disk, int index, Path path) {
        return List.of(
                fileNode(disk, "file" + index, path),
                lockNode(disk, index).put("image", "file" + index),
                node(disk, DiskFiles.format(disk), "leg" + index).put("file", "lock" + index));
    }

    /** QEMU's node for a disk on the fast path. */
    static ObjectNode forFastPath(String name, DiskSpec disk, int index, Path path) {
        if (disk.kind() == DiskKind.MIRRORED) {
            return fileNode(disk, name, path).put("locking", "off");
        }
        return node(disk, DiskFiles.format(disk), name)
                .set("file", lockNode(disk, index).set("image", fileNode(disk, "file" + index, path)));
    }

    private static ObjectNode fileNode(DiskSpec disk, String name, Path path) {
        boolean useDirectIo = DiskFiles.supportsDirectIo(path);
        var file = node(disk, "file", name).put("filename", path.toString());
        // Without locks a second writer goes unseen; an overlay is nobody else's.
        file.put("locking", disk.kind() == DiskKind.EPHEMERAL ? "auto" : "on");
        // Never io_uring: its writes can outlive a killed process (safety.md 6, 19).
        file.put("aio", useDirectIo ? "native" : "threads");
        file.putObject("cache").put("direct", useDirectIo);
        if (disk.preallocate()) {
            file.put("discard", "ignore");
        } else if (disk.kind() == DiskKind.MIRRORED) {
            // A quorum drops discards, so writing zeros is how a guest frees space.
            file.put("detect-zeroes", "unmap");
        }
        return file;
    }

    /**
     * An NBD export shares its file with other writers, and so does raw above it: two servers would
     * both get a "lock" on the same file. This filter refuses to share, and does nothing else.
     */
    private static ObjectNode lockNode(DiskSpec disk, int index) {
        var node = node(disk, "blkdebug", "lock" + index);
        node.putArray("unshare-child-perms").add("write").add("resize");
        return node;
    }

    private static ObjectNode node(DiskSpec disk, String driver, String name) {
        var node =
                QmpClient.arguments()
                        .put("driver", driver)
                        .put("node-name", name)
                        .put("discard", "unmap");
        return disk.readOnly() ? node.put("read-only", true) : node;
    }
}
