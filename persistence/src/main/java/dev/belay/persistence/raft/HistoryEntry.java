package dev.belay.persistence.raft;

/** A serialized event and its offset in the history, the ordered list of all entities' events. */
record HistoryEntry(long offset, String persistenceId, StoredEvent event) {}
