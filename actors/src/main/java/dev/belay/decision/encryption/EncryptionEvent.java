package dev.belay.decision.encryption;

import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.JournalEvent;
import dev.belay.model.ServerName;
import dev.belay.model.WireName;
import java.time.Instant;

/**
 * A change to the encryption of traffic between nodes. These events are stored permanently, so
 * their format must stay compatible.
 */
public sealed interface EncryptionEvent extends JournalEvent {
    @WireName("EncryptionChosen")
    record EncryptionConfigured(Instant at, @WireName("on") boolean enabled)
            implements EncryptionEvent {}

    /** A node published a new key or encryption status. */
    @WireName("NodeKeyTold")
    record NodeKeyPublished(Instant at, NodeKey key) implements EncryptionEvent {}

    @WireName("KeyRenewalAsked")
    record KeyRotationRequested(Instant at, ServerName node) implements EncryptionEvent {}

    /** A node's public key was removed because the node lost its private key. */
    record NodeKeyForgotten(Instant at, ServerName node) implements EncryptionEvent {}

    /** All nodes encrypt their traffic, so plaintext is rejected from now on. */
    @WireName("PortsClosed")
    record PlaintextPortsClosed(Instant at) implements EncryptionEvent {}
}
