package dev.belay.cli.update;

import dev.belay.installed.RequiredClusterVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** This machine's node, as whatever starts it again when it ends sees it. */
interface NodeService {
    /** Whether the node's process was started from the jars in that folder. */
    boolean runsFrom(Path versionDir) throws IOException, InterruptedException;

    /** What the node's data folder needs to be understood. */
    RequiredClusterVersion requiredVersion() throws IOException;

    /** The settings in the node's configuration that the version in that folder would refuse. */
    List<String> settingsUnsupportedBy(Path versionDir) throws IOException;

    /** Ends the node's process, and returns when its successor was started. */
    void restart() throws IOException, InterruptedException;
}
