package dev.belay.node;

import dev.belay.cluster.version.BuildVersion;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.config.NodeSettings;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Incarnation;
import dev.belay.model.VmName;
import dev.belay.persistence.raft.voter.JournalSettings;
import dev.belay.qemu.UnattendedReplicas;
import dev.belay.server.IncarnationFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;

/** Gives a command exclusive access to the local node, which cannot start until this is closed. */
public final class StoppedNode implements AutoCloseable {
    private final NodeSettings settings;
    private final FileChannel lock;

    private StoppedNode(NodeSettings settings, FileChannel lock) {
        this.settings = settings;
        this.lock = lock;
    }

    /** Locks the node's data directory, and throws if the node is running. */
    public static StoppedNode lock(NodeSettings settings) throws IOException {
        var dataDir = settings.dataDir();
        if (!Files.isWritable(dataDir)) {
            throw new IOException(
                    "Cannot write to %s. Run this command as root on the node".formatted(dataDir));
        }
        var lock =
                DataDirectory.tryLock(dataDir)
                        .orElseThrow(() ->
                                new IOException(
                                        "The node is running. Stop it first: systemctl stop belay-node (or stop its container)"));
        try {
            DataDirectory.checkOwner(dataDir, settings.self().name().value());
            DataDirectory.requireSupportedVersion(dataDir);
            DataDirectory.requireCurrentMembers(settings);
            return new StoppedNode(settings, lock);
        } catch (IOException | RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    public JournalSettings journalSettings() {
        return RunningNode.journalSettings(settings);
    }

    /** Returns the server's latest incarnation according to its own disk. */
    public ServerState.Server lastIncarnation() {
        var saved =
                new IncarnationFile(
                                settings.dataDir().resolve("incarnation"), settings.leaseTerms())
                        .read()
                        .orElse(new IncarnationFile.Entry("", Incarnation.NONE, true));
        return new ServerState.Server(
                settings.self().name(),
                saved.incarnation(),
                saved.bootId(),
                0,
                Optional.of(settings.leaseTerms()));
    }

    /** Returns the VMs that have a running or paused process here. */
    public List<VmName> activeVms() {
        return new UnattendedReplicas(settings.runDir()).vms();
    }

    public void stopVms() throws IOException {
        new UnattendedReplicas(settings.runDir()).stopAll();
    }

    /** Makes earlier releases refuse the data directory. */
    public void requireThisRelease() {
        DataDirectory.recordRequiredVersion(
                settings.dataDir(),
                settings.self().name().value(),
                ClusterVersion.NEWEST,
                BuildVersion.current().release());
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
