package dev.belay.persistence.raft;

import dev.belay.cluster.ClusterVersion;

/** The cluster's version. It has no table of its own, as older voters would not know that. */
final class VersionTable {
    private static final String VERSION_KEY = "cluster-version";

    private final JournalStore store;

    VersionTable(JournalStore store) {
        this.store = store;
    }

    int version() {
        return Math.max(ClusterVersion.FIRST, (int) store.counter(VERSION_KEY));
    }

    /** Takes one step at most, and none back: asked again, it changes nothing. */
    JournalReply upgrade(int newVersion) {
        if (newVersion > ClusterVersion.NEWEST) {
            throw new UnknownCommandException("cluster version " + newVersion);
        }
        if (newVersion > version() + 1) {
            return new JournalReply.GuardRefused(
                    "the cluster has version %d, so %d is not the next one"
                            .formatted(version(), newVersion));
        }
        if (newVersion > version()) {
            store.setCounter(VERSION_KEY, newVersion);
        }
        return new JournalReply.Done();
    }
}
