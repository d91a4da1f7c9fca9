package dev.belay.persistence.raft;

/** A serialized event and its sequence number within its entity. */
@SuppressWarnings("ArrayRecordComponent") // Events are never compared, and copying is costly.
record StoredEvent(long sequenceNr, byte[] bytes) {}
