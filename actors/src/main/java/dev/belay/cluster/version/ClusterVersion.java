package dev.belay.cluster.version;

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
     * previous release.
     */
    public static final int OLDEST = NEWEST - 1;

    private ClusterVersion() {}
}
