package dev.belay.decision.encryption;

import static dev.belay.decision.Decision.accepted;
import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.encryption.EncryptionEvent.EncryptionConfigured;
import dev.belay.decision.encryption.EncryptionEvent.KeyRotationRequested;
import dev.belay.decision.encryption.EncryptionEvent.NodeKeyForgotten;
import dev.belay.decision.encryption.EncryptionEvent.NodeKeyPublished;
import dev.belay.decision.encryption.EncryptionEvent.PlaintextPortsClosed;
import dev.belay.decision.encryption.EncryptionState.NodeKey;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The pure state machine that turns cluster encryption on and off, node by node.
 *
 * <p>No node ever sends traffic that another node would reject. Plaintext ports close only after
 * all nodes encrypt. Nodes return to plaintext only after all those ports have reopened.
 *
 * <p>A key rotation stays pending until the node publishes its next key.
 */
public final class EncryptionStateMachine {
    private static final Pattern KEY_PATTERN = Pattern.compile("[A-Za-z0-9+/]{43}=");

    private static final Pattern IPV4_PATTERN = Pattern.compile("\\d{1,3}(\\.\\d{1,3}){3}");

    private EncryptionStateMachine() {}

    public static Decision<EncryptionEvent, Void> decide(
            EncryptionState state, Instant at, EncryptionInput input) {
        return switch (input) {
            case EncryptionInput.SetEnabled(var enabled) when enabled == state.enabled() ->
                    new Ignored<>("no change");
            case EncryptionInput.SetEnabled(var enabled) ->
                    accepted(new EncryptionConfigured(at, enabled));
            case EncryptionInput.ForgetKey(var node) when state.keyOf(node).isEmpty() ->
                    new Ignored<>("the node has not published a key");
            case EncryptionInput.ForgetKey(var node) -> {
                var keyForgotten = new NodeKeyForgotten(at, node);
                yield new Accepted<>(
                        state.enabled()
                                ? List.of(new EncryptionConfigured(at, false), keyForgotten)
                                : List.of(keyForgotten),
                        List.of());
            }
            case EncryptionInput.RotateKey(var node)
                    when state.pendingRotations().contains(node)
                            || state.keyOf(node).flatMap(NodeKey::nextKey).isPresent() ->
                    new Ignored<>("already in progress");
            case EncryptionInput.RotateKey(var node) when state.keyOf(node).isEmpty() ->
                    conflict("%s has not published a key yet".formatted(node));
            case EncryptionInput.RotateKey(var node) ->
                    accepted(new KeyRotationRequested(at, node));
            case EncryptionInput.EnableByDefault _ when state.version() > 0 ->
                    new Ignored<>("encryption already configured");
            case EncryptionInput.EnableByDefault _ -> accepted(new EncryptionConfigured(at, true));
            case EncryptionInput.PublishKey(var key)
                    when state.keyOf(key.node()).equals(Optional.of(key)) ->
                    new Ignored<>("already known");
            case EncryptionInput.PublishKey(var key) -> publishKey(state, at, key);
            case EncryptionInput.Admit(var node, _, var key) when state.keyOf(node).isPresent() ->
                    state.keyOf(node).filter(published -> published.key().equals(key)).isPresent()
                            ? new Ignored<>("already admitted")
                            : conflict(
                                    "%1$s has already joined with a different key. If that was this machine, remove it with 'belay server remove %1$s' and join again under a new name"
                                            .formatted(node));
            // If the cluster is already fully encrypted, a joining node starts out encrypting, with
            // its plaintext ports closed.
            case EncryptionInput.Admit(var node, var address, var key) ->
                    publishKey(
                            state,
                            at,
                            new NodeKey(
                                    node,
                                    address,
                                    key,
                                    state.mayClosePlaintextPorts(),
                                    state.mayClosePlaintextPorts()));
            case EncryptionInput.ClosePlaintextPorts(var nodes) ->
                    state.enabled()
                                    && !state.mayClosePlaintextPorts()
                                    && state.areAllSendingEncrypted(nodes)
                            ? accepted(new PlaintextPortsClosed(at))
                            : new Ignored<>("not all nodes encrypt their traffic yet");
        };
    }

    /**
     * Rejects invalid and duplicate keys. WireGuard identifies a peer by its key, so it could not
     * distinguish two nodes that have the same key.
     */
    private static Decision<EncryptionEvent, Void> publishKey(
            EncryptionState state, Instant at, NodeKey nodeKey) {
        if (!nodeKey.allKeys().allMatch(publicKey -> KEY_PATTERN.matcher(publicKey).matches())) {
            return conflict("%s sent an invalid key".formatted(nodeKey.node()));
        }
        if (!IPV4_PATTERN.matcher(nodeKey.address()).matches()) {
            return conflict(
                    "Cluster encryption requires IPv4, but %s has the address %s"
                            .formatted(nodeKey.node(), nodeKey.address()));
        }
        return state.keys().stream()
                .filter(other -> !other.node().equals(nodeKey.node()))
                .filter(other -> other.allKeys().anyMatch(nodeKey.allKeys().toList()::contains))
                .findFirst()
                .<Decision<EncryptionEvent, Void>>map(other ->
                        conflict(
                                "%s has the same key as %s because its data directory was copied. Delete tunnel/key from the copy"
                                        .formatted(nodeKey.node(), other.node())))
                .orElseGet(() -> accepted(new NodeKeyPublished(at, nodeKey)));
    }

    /** Applies an event unconditionally. All validation belongs in {@link #decide}. */
    public static EncryptionState apply(EncryptionState state, EncryptionEvent event) {
        long version = state.version() + 1;
        return switch (event) {
            case EncryptionConfigured(_, var enabled) ->
                    new EncryptionState(
                            version, enabled, false, state.keys(), state.pendingRotations());
            case NodeKeyPublished(_, var key) ->
                    new EncryptionState(
                            version,
                            state.enabled(),
                            state.mayClosePlaintextPorts(),
                            Stream.concat(keysWithout(state, key.node()), Stream.of(key)).toList(),
                            key.nextKey().isPresent()
                                    ? pendingRotationsWithout(state, key.node())
                                    : state.pendingRotations());
            case KeyRotationRequested(_, var node) ->
                    new EncryptionState(
                            version,
                            state.enabled(),
                            state.mayClosePlaintextPorts(),
                            state.keys(),
                            Stream.concat(state.pendingRotations().stream(), Stream.of(node))
                                    .toList());
            case NodeKeyForgotten(_, var node) ->
                    new EncryptionState(
                            version,
                            state.enabled(),
                            state.mayClosePlaintextPorts(),
                            keysWithout(state, node).toList(),
                            pendingRotationsWithout(state, node));
            case PlaintextPortsClosed _ ->
                    new EncryptionState(
                            version, state.enabled(), true, state.keys(), state.pendingRotations());
        };
    }

    private static List<ServerName> pendingRotationsWithout(
            EncryptionState state, ServerName node) {
        return state.pendingRotations().stream().filter(other -> !other.equals(node)).toList();
    }

    private static Stream<NodeKey> keysWithout(EncryptionState state, ServerName node) {
        return state.keys().stream().filter(other -> !other.node().equals(node));
    }
}
