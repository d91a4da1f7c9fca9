package dev.belay.decision.encryption;

import dev.belay.model.WireName;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import java.time.Instant;

/** What happened to the encryption of what nodes say to each other, as stored for ever. */
public sealed interface EncryptionEvent extends JournalEvent {
    /**
     * Somebody has chosen how nodes speak.
     *
     * @param enabled whether nodes shall speak encrypted from now on
     */
    @WireName("EncryptionChosen") record EncryptionConfigured(Instant at, @WireName("on") boolean enabled) implements EncryptionEvent {}

    /** A node has another key than before, or speaks otherwise. */
    @WireName("NodeKeyTold") record NodeKeyPublished(Instant at, NodeKey key) implements EncryptionEvent {}

    /** Somebody wants a node to have another key. */
    @WireName("KeyRenewalAsked") record KeyRenewalRequested(Instant at, ServerName node) implements EncryptionEvent {}

    /** A node's key is lost. */
    record NodeKeyForgotten(Instant at, ServerName node) implements EncryptionEvent {}

    /** All nodes speak encrypted, so from now on nobody is heard who does not. */
    @WireName("PortsClosed") record PlaintextPortsClosed(Instant at) implements EncryptionEvent {}
}
