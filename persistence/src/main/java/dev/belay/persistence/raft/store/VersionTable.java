package dev.belay.persistence.raft.store;

import dev.belay.cluster.version.ClusterVersion;

/**
 * Stores the {@link ClusterVersion}, which determines the message and storage formats in use. The
 * version is a row in {@link Table#META}. It has no table of its own, because Raft voters that run
 * an earlier release would reject a new table.
 */
final class VersionTable {
    private static final String VERSION_KEY = "cluster-version";

    private final JournalStore store;

    VersionTable(JournalStore store) {
        this.store = store;
    }

    int version() {
        return Math.max(ClusterVersion.FIRST, (int) store.counter(VERSION_KEY));
    }

    /**
     * Advances to the next version. A request that skips a version is refused, and a request for
     * the current or an older version has no effect.
     */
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
