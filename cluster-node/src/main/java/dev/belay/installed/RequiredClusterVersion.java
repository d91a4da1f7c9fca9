package dev.belay.installed;

import dev.belay.cluster.version.ClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The cluster version (the feature level that all nodes share) required to use a node's data
 * directory. It is stored in a file, so that incompatible releases refuse to start.
 *
 * <p>The version in the file may be higher than the version in the Raft log. During an upgrade, all
 * nodes update their files first, and only then does the log record the new version.
 *
 * @param release a Belay release that supports the version
 */
public record RequiredClusterVersion(int version, String release) {
    public static final String FILE_NAME = "cluster-version";

    /** The default if the file is missing. Early Belay releases did not write it. */
    public static final RequiredClusterVersion NONE =
            new RequiredClusterVersion(ClusterVersion.FIRST, "");

    public static RequiredClusterVersion read(Path dataDir) throws IOException {
        var file = dataDir.resolve(FILE_NAME);
        if (!Files.exists(file)) {
            return NONE;
        }
        var tokens = Files.readString(file).strip().split(" ", 2);
        return new RequiredClusterVersion(Integer.parseInt(tokens[0]), tokens[tokens.length - 1]);
    }

    public String toFileContent() {
        return version + " " + release;
    }
}
