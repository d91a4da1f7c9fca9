package dev.belay.persistence.raft.store;

/**
 * The tables of the {@link JournalStore}. Every table maps strings to bytes, so that export and
 * import need no table-specific code. The comments below show each layout as key → value.
 */
enum Table {
    /**
     * Counters, such as the applied term and index, the newest offset and the cluster generation.
     */
    META("meta"),
    /**
     * persistence id, NUL, sequence number → offset (0 if the event is not in {@link #ORDER}),
     * event.
     */
    EVENTS("events"),
    /** offset (position among the events of all entities) → key in {@link #EVENTS}. */
    ORDER("order"),
    /**
     * persistence id → highest stored sequence number, highest deleted sequence number, and a byte
     * if it is trimmed.
     */
    ENTITIES("entities"),
    /** persistence id, NUL, sequence number → timestamp, snapshot. */
    SNAPSHOTS("snapshots"),
    /**
     * server → latest admitted incarnation, latest fenced incarnation, suspect incarnation (if
     * any). See {@link ServerTable}.
     */
    SERVERS("servers"),
    /**
     * node → phase of the node's latest process. {@link FormationTable} uses it to decide which
     * node may found the Pekko cluster.
     */
    FORMATION("formation"),
    /** voter → registration, see {@link VoterTable}. */
    VOTERS("voters"),
    /** request id → reply. */
    REQUESTS("requests"),
    /** Raft index → request id, used to evict the oldest requests first. */
    REQUEST_ORDER("request-order");

    private final String mapName;

    Table(String mapName) {
        this.mapName = mapName;
    }

    String mapName() {
        return mapName;
    }

    /** Encodes a non-negative number with a fixed width, so that keys sort numerically. */
    static String key(long number) {
        if (number < 0) {
            throw new IllegalArgumentException("The number must not be negative: " + number);
        }
        var digits = Long.toHexString(number);
        return "0".repeat(16 - digits.length()) + digits;
    }

    static long parseKey(String key) {
        return Long.parseLong(key, 16);
    }

    /**
     * Returns the key of an entity's event or snapshot. Persistence IDs never contain the NUL
     * separator.
     */
    static String entityKey(String persistenceId, long sequenceNr) {
        return persistenceId + '\0' + key(sequenceNr);
    }

    static long parseSequenceNr(String key) {
        return parseKey(key.substring(key.length() - 16));
    }
}
