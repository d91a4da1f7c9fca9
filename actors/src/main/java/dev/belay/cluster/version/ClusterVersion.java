package dev.belay.cluster.version;

import java.util.List;

/**
 * The version of the message and storage formats in use, as recorded in the journal. It increases
 * once all nodes support a newer version, and never decreases. Each build interoperates with the
 * previous release to allow rolling updates, and reads the data of all earlier versions.
 */
public final class ClusterVersion {
    /** The version of a cluster that has never stored its version. */
    public static final int FIRST = 1;

    /** The newest version that this build supports. */
    public static final int NEWEST = 5;

    /**
     * The oldest version with which this build interoperates. It equals the newest version of the
     * previous release. A node takes no part in a cluster below this version.
     */
    public static final int OLDEST = NEWEST - 1;

    private static final List<String> RELEASES =
            List.of("0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0");

    private ClusterVersion() {}

    /** Returns the release whose newest cluster version is the given one. */
    public static String releaseOf(int version) {
        return RELEASES.get(version - FIRST);
    }
}
