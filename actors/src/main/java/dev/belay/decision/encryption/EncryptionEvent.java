package dev.belay.decision.encryption;

import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import java.time.Instant;

/** What happened to the encryption of what nodes say to each other, as stored for ever. */
public sealed interface EncryptionEvent extends JournalEvent {
    /**
     * Somebody has chosen how nodes speak.
     *
     * @param on whether nodes shall speak encrypted from now on
     */
    record EncryptionChosen(Instant at, boolean on) implements EncryptionEvent {}

    /** A node has another key than before, or speaks otherwise. */
    record NodeKeyTold(Instant at, NodeKey key) implements EncryptionEvent {}

    /** Somebody wants a node to have another key. */
    record KeyRenewalAsked(Instant at, ServerName node) implements EncryptionEvent {}

    /** A node's key is lost. */
    record NodeKeyForgotten(Instant at, ServerName node) implements EncryptionEvent {}

    /** All nodes speak encrypted, so from now on nobody is heard who does not. */
    record PortsClosed(Instant at) implements EncryptionEvent {}
}
