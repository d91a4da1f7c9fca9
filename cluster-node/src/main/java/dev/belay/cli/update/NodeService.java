package dev.belay.cli.update;

import dev.belay.installed.RequiredClusterVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** Controls the local node through its process supervisor, such as systemd. */
interface NodeService {
    boolean isRunningFrom(Path releaseDir) throws IOException, InterruptedException;

    /**
     * Returns the cluster version that a release must support in order to use the node's existing
     * data.
     */
    RequiredClusterVersion requiredClusterVersion() throws IOException;

    /** Returns the configured settings that the release in the given directory would reject. */
    List<String> settingsUnsupportedBy(Path releaseDir) throws IOException;

    /** Returns the names of the local VMs that are known to pause when the lease expires. */
    Set<String> pausableVms();

    /** Restarts the node, and blocks until the new process has been launched. */
    void restart() throws IOException, InterruptedException;
}
