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
    public static boolean isHandedOver(DiskSpec disk) {
        return disk.fastPath() && disk.kind() != DiskKind.MIRRORED && !disk.readOnly();
    }

    /** The daemon's nodes, from the file up. */
    static List<ObjectNode> served(DiskSpec disk, int k, Path path) {
        return List.of(
                file(disk, "file" + k, path),
                lock(disk, k).put("image", "file" + k),
                node(disk, DiskFiles.format(disk), "leg" + k).put("file", "lock" + k));
    }

    /** QEMU's node for a disk on the fast path. */
    static ObjectNode direct(String name, DiskSpec disk, int k, Path path) {
        if (disk.kind() == DiskKind.MIRRORED) {
            return file(disk, name, path).put("locking", "off");
        }
        return node(disk, DiskFiles.format(disk), name)
                .set("file", lock(disk, k).set("image", file(disk, "file" + k, path)));
    }

    private static ObjectNode file(DiskSpec disk, String name, Path path) {
        boolean isDirect = DiskFiles.bypassesCache(path);
        var file = node(disk, "file", name).put("filename", path.toString());
        // Without locks a second writer goes unseen; an overlay is nobody else's.
        file.put("locking", disk.kind() == DiskKind.EPHEMERAL ? "auto" : "on");
        // Never io_uring: its writes can outlive a killed process (safety.md 6, 19).
        file.put("aio", isDirect ? "native" : "threads");
        file.putObject("cache").put("direct", isDirect);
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
    private static ObjectNode lock(DiskSpec disk, int k) {
        var node = node(disk, "blkdebug", "lock" + k);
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
