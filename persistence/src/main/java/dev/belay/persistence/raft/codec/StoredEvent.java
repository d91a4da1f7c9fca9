package dev.belay.persistence.raft.codec;

/** A serialized event and its sequence number within its entity. */
@SuppressWarnings("ArrayRecordComponent") // Events are never compared, and copying is costly.
public record StoredEvent(long sequenceNr, byte[] bytes) {}
