package dev.belay.node;

import dev.belay.cluster.version.BuildVersion;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.config.NodeSettings;
import dev.belay.config.NodeStartupException;
import dev.belay.config.SavedMembers;
import dev.belay.installed.RequiredClusterVersion;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Prevents a node's data directory from being used by a different node, a second process or an
 * incompatible Belay release.
 */
final class DataDirectory {
    private static final String OWNER_FILE = "node-name";

    /**
     * Keeps the channels reachable, because garbage collection would close them and release the
     * locks.
     */
    private static final List<FileChannel> LOCK_CHANNELS = new CopyOnWriteArrayList<>();

    private DataDirectory() {}

    static void acquire(Path directory, String nodeName) {
        try {
            Files.createDirectories(directory);
            lock(directory);
            checkOwner(directory, nodeName);
            requireSupportedVersion(directory);
        } catch (IOException e) {
            throw startupFailure(directory, e);
        }
    }

    /**
     * Records which node owns the directory. Call this method only after all startup checks have
     * passed, because recording a wrong name would lock out the correct node.
     */
    static void recordOwner(Path directory, String nodeName) {
        if (!Files.exists(directory.resolve(OWNER_FILE))) {
            write(directory, OWNER_FILE, nodeName);
        }
    }

    /**
     * Records the cluster version (the feature level that all nodes share), so that incompatible
     * releases refuse to start.
     *
     * <p>The first two Belay releases ignore the version file. To stop them too, this method also
     * alters the node name in the owner file. Those releases then refuse the directory, because it
     * appears to belong to another node.
     *
     * @param release a Belay release that supports the version
     */
    static synchronized void recordRequiredVersion(
            Path directory, String nodeName, int version, String release) {
        var required = new RequiredClusterVersion(version, release);
        try {
            // Never lower the recorded version. During startup, the Raft log may briefly show an
            // earlier version.
            if (RequiredClusterVersion.read(directory).version() >= version) {
                return;
            }
        } catch (IOException e) {
            throw startupFailure(directory, e);
        }
        // Write the version file last. After a crash between the two writes, the check above still
        // finds the old version, and both writes are repeated.
        write(
                directory,
                OWNER_FILE,
                "%s (in a cluster that needs Belay %s)".formatted(nodeName, release));
        write(directory, RequiredClusterVersion.FILE_NAME, required.toFileContent());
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

    /** Prevents two processes from acting as the same node. */
    private static void lock(Path directory) throws IOException {
        LOCK_CHANNELS.add(
                tryLock(directory)
                        .orElseThrow(() ->
                                new NodeStartupException(
                                        "Data directory %s is in use by another process. Stop that process, or give this node its own directory"
                                                .formatted(directory))));
    }

    /** Returns the channel that holds the lock, or empty if another process has the lock. */
    static Optional<FileChannel> tryLock(Path directory) throws IOException {
        var channel =
                FileChannel.open(
                        directory.resolve("lock"),
                        StandardOpenOption.CREATE,
                        StandardOpenOption.WRITE);
        if (channel.tryLock() == null) {
            channel.close();
            return Optional.empty();
        }
        return Optional.of(channel);
    }

    /**
     * Rejects settings that were read before the lock's previous holder changed the member list.
     */
    static void requireCurrentMembers(NodeSettings settings) {
        try {
            if (!SavedMembers.read(settings.dataDir()).equals(settings.savedMembers())) {
                throw new NodeStartupException("The node list has just changed. Try again");
            }
        } catch (IOException e) {
            throw startupFailure(settings.dataDir(), e);
        }
    }

    /**
     * Rejects another node's directory. With the wrong Raft data, this node could vote twice in an
     * election.
     */
    static void checkOwner(Path directory, String nodeName) throws IOException {
        var file = directory.resolve(OWNER_FILE);
        var owner = Files.exists(file) ? Files.readString(file).strip().split(" ")[0] : nodeName;
        if (!owner.equals(nodeName)) {
            throw new NodeStartupException(
                    "Data directory %s belongs to node '%s', but this node is '%s'. Give each node its own directory, disk or volume"
                            .formatted(directory, owner, nodeName));
        }
    }

    static void requireSupportedVersion(Path directory) throws IOException {
        var required = RequiredClusterVersion.read(directory);
        if (required.version() > ClusterVersion.NEWEST) {
            throw new NodeStartupException(
                    "This cluster requires Belay %s or newer, but this node has Belay %s. Install the required version. Nothing was started or changed"
                            .formatted(required.release(), BuildVersion.current().release()));
        }
    }
}
