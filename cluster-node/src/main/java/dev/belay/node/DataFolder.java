package dev.belay.node;

import dev.belay.cluster.Build;
import dev.belay.cluster.ClusterVersion;
import dev.belay.config.CannotStart;
import dev.belay.installed.NeededVersion;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A node's data: of one node, and for one process at a time. */
final class DataFolder {
    private static final String OWNER = "node-name";

    /** Kept: a channel that is garbage is closed, and its lock goes with it. */
    private static final List<FileChannel> LOCKS = new CopyOnWriteArrayList<>();

    private static volatile int neededVersion = ClusterVersion.FIRST;

    private DataFolder() {}

    /** The cluster version recorded in this process's data directory. Never waits for the disk. */
    static int neededVersion() {
        return neededVersion;
    }

    static void take(Path folder, String node) {
        try {
            Files.createDirectories(folder);
            lock(folder);
            refuseAnothersData(folder, node);
            refuseNewerData(folder);
            neededVersion = NeededVersion.read(folder).version();
        } catch (IOException e) {
            throw unusable(folder, e);
        }
    }

    /**
     * Once nothing is in the way of the node: a wrong name would spoil the folder for the right
     * one.
     */
    static void own(Path folder, String node) {
        if (!Files.exists(folder.resolve(OWNER))) {
            write(folder, OWNER, node);
        }
    }

    /**
     * Remembers the cluster's version for builds that do not speak it. The first two releases know
     * of no versions, but refuse the folder of a node with another name.
     *
     * @param release one that speaks it
     */
    static synchronized void needs(Path folder, String node, int version, String release) {
        var needed = new NeededVersion(version, release);
        try {
            // A node that starts may see an older version in its journal than it has promised.
            if (NeededVersion.read(folder).version() >= version) {
                return;
            }
        } catch (IOException e) {
            throw unusable(folder, e);
        }
        // The last one says that both are there.
        write(folder, OWNER, "%s (in a cluster that needs Belay %s)".formatted(node, release));
        write(folder, NeededVersion.FILE, needed.text());
        neededVersion = version;
    }

    private static void write(Path folder, String name, String text) {
        try {
            DurableFile.write(folder.resolve(name), text);
        } catch (IOException e) {
            throw unusable(folder, e);
        }
    }

    private static CannotStart unusable(Path folder, IOException e) {
        return new CannotStart(
                "Cannot use data directory %s: %s".formatted(folder, e.getMessage()), e);
    }

    /** Two processes on one folder would both believe to be this node. */
    private static void lock(Path folder) throws IOException {
        var channel =
                FileChannel.open(
                        folder.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        if (channel.tryLock() == null) {
            throw new CannotStart(
                    "Data directory %s is in use by another process. Stop that process, or give this node its own directory"
                            .formatted(folder));
        }
        LOCKS.add(channel);
    }

    /** A voter with the votes of another one would forget its own. */
    private static void refuseAnothersData(Path folder, String node) throws IOException {
        var file = folder.resolve(OWNER);
        var owner = Files.exists(file) ? Files.readString(file).strip().split(" ")[0] : node;
        if (!owner.equals(node)) {
            throw new CannotStart(
                    "Data directory %s belongs to node '%s', but this node is '%s'. Give each node its own directory, disk or volume"
                            .formatted(folder, owner, node));
        }
    }

    private static void refuseNewerData(Path folder) throws IOException {
        var needed = NeededVersion.read(folder);
        if (needed.version() > ClusterVersion.NEWEST) {
            throw new CannotStart(
                    "This cluster requires Belay %s or newer, but this node has Belay %s. Install the required version. Nothing was started or changed"
                            .formatted(needed.release(), Build.own().release()));
        }
    }
}
