package dev.belay.node;

import dev.belay.cluster.BuildVersion;
import dev.belay.cluster.ClusterVersion;
import dev.belay.config.NodeStartupException;
import dev.belay.installed.RequiredClusterVersion;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A node's data: of one node, and for one process at a time. */
final class DataDirectory {
    private static final String OWNER_FILE = "node-name";

    /** Kept: a channel that is garbage is closed, and its lock goes with it. */
    private static final List<FileChannel> LOCK_CHANNELS = new CopyOnWriteArrayList<>();

    private static volatile int requiredVersion = ClusterVersion.FIRST;

    private DataDirectory() {}

    /** The cluster version recorded in this process's data directory. Never waits for the disk. */
    static int requiredVersion() {
        return requiredVersion;
    }

    static void acquire(Path directory, String nodeName) {
        try {
            Files.createDirectories(directory);
            lock(directory);
            checkOwner(directory, nodeName);
            checkVersion(directory);
            requiredVersion = RequiredClusterVersion.read(directory).version();
        } catch (IOException e) {
            throw startupFailure(directory, e);
        }
    }

    /**
     * Once nothing is in the way of the node: a wrong name would spoil the folder for the right
     * one.
     */
    static void recordOwner(Path directory, String nodeName) {
        if (!Files.exists(directory.resolve(OWNER_FILE))) {
            write(directory, OWNER_FILE, nodeName);
        }
    }

    /**
     * Remembers the cluster's version for builds that do not speak it. The first two releases know
     * of no versions, but refuse the folder of a node with another name.
     *
     * @param release one that speaks it
     */
    static synchronized void recordRequiredVersion(Path directory, String nodeName, int version, String release) {
        var required = new RequiredClusterVersion(version, release);
        try {
            // A node that starts may see an older version in its journal than it has promised.
            if (RequiredClusterVersion.read(directory).version() >= version) {
                return;
            }
        } catch (IOException e) {
            throw startupFailure(directory, e);
        }
        // The last one says that both are there.
        write(directory, OWNER_FILE, "%s (in a cluster that needs Belay %s)".formatted(nodeName, release));
        write(directory, RequiredClusterVersion.FILE_NAME, required.toFileContent());
        requiredVersion = version;
    }

    private static void write(Path directory, String fileName, String text) {
        try {
            DurableFile.write(directory.resolve(fileName), text);
        } catch (IOException e) {
            throw startupFailure(directory, e);
        }
    }

    private static NodeStartupException startupFailure(Path directory, IOException e) {
        return new NodeStartupException(
                "Cannot use data directory %s: %s".formatted(directory, e.getMessage()), e);
    }

    /** Two processes on one folder would both believe to be this node. */
    private static void lock(Path directory) throws IOException {
        var channel =
                FileChannel.open(
                        directory.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        if (channel.tryLock() == null) {
            throw new NodeStartupException(
                    "Data directory %s is in use by another process. Stop that process, or give this node its own directory"
                            .formatted(directory));
        }
        LOCK_CHANNELS.add(channel);
    }

    /** A voter with the votes of another one would forget its own. */
    private static void checkOwner(Path directory, String nodeName) throws IOException {
        var file = directory.resolve(OWNER_FILE);
        var owner = Files.exists(file) ? Files.readString(file).strip().split(" ")[0] : nodeName;
        if (!owner.equals(nodeName)) {
            throw new NodeStartupException(
                    "Data directory %s belongs to node '%s', but this node is '%s'. Give each node its own directory, disk or volume"
                            .formatted(directory, owner, nodeName));
        }
    }

    private static void checkVersion(Path directory) throws IOException {
        var required = RequiredClusterVersion.read(directory);
        if (required.version() > ClusterVersion.NEWEST) {
            throw new NodeStartupException(
                    "This cluster requires Belay %s or newer, but this node has Belay %s. Install the required version. Nothing was started or changed"
                            .formatted(required.release(), BuildVersion.current().release()));
        }
    }
}
