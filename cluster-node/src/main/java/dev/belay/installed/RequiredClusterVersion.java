package dev.belay.installed;

import dev.belay.cluster.ClusterVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The newest cluster version that a node has noted in its data folder, for builds that do not speak
 * it. All nodes note it before the cluster gets it, so a node may need a version that the journal
 * does not have yet.
 *
 * @param release one that speaks it
 */
public record RequiredClusterVersion(int version, String release) {
    /** The file's name. */
    public static final String FILE_NAME = "cluster-version";

    /** Nothing was noted, as in the folders of the first releases. */
    public static final RequiredClusterVersion NONE = new RequiredClusterVersion(ClusterVersion.FIRST, "");

    public static RequiredClusterVersion read(Path dataDir) throws IOException {
        var file = dataDir.resolve(FILE_NAME);
        if (!Files.exists(file)) {
            return NONE;
        }
        var tokens = Files.readString(file).strip().split(" ", 2);
        return new RequiredClusterVersion(Integer.parseInt(tokens[0]), tokens[tokens.length - 1]);
    }

    /** The file's content. */
    public String toFileContent() {
        return version + " " + release;
    }
}
