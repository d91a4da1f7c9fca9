package dev.belay.persistence.raft.codec;

/** A serialized event and its offset in the history, the ordered list of all entities' events. */
public record HistoryEntry(long offset, String persistenceId, StoredEvent event) {}
