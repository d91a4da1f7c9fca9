package dev.belay.cluster;

/**
 * The number that the journal holds for what its nodes say to each other and store. It rises when
 * all nodes understand more, and never falls. Each build works beside the release before it, so
 * that nodes can be updated one after the other, and opens the data of all earlier versions.
 */
public final class ClusterVersion {
    /** The version of all clusters that never stored one. */
    public static final int FIRST = 1;

    /** The newest version that this build speaks. */
    public static final int NEWEST = 4;

    /** The newest version of the last release, beside which this build works. */
    public static final int OLDEST = NEWEST - 1;

    private ClusterVersion() {}
}
