package dev.belay.persistence.raft;

import dev.belay.cluster.ClusterVersion;

/** The cluster's version. It has no table of its own, as older voters would not know that. */
final class VersionTable {
    private static final String VERSION = "cluster-version";

    private final JournalStore store;

    VersionTable(JournalStore store) {
        this.store = store;
    }

    int version() {
        return Math.max(ClusterVersion.FIRST, (int) store.number(VERSION));
    }

    /** Takes one step at most, and none back: asked again, it changes nothing. */
    Reply raise(int to) {
        if (to > ClusterVersion.NEWEST) {
            throw new UnknownCommandException("cluster version " + to);
        }
        if (to > version() + 1) {
            return new Reply.GuardRefused(
                    "the cluster has version %d, so %d is not the next one"
                            .formatted(version(), to));
        }
        if (to > version()) {
            store.setNumber(VERSION, to);
        }
        return new Reply.Done();
    }
}
