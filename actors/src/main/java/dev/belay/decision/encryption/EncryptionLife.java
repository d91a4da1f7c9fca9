package dev.belay.decision.encryption;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.encryption.Encryption.NodeKey;
import dev.belay.decision.encryption.EncryptionEvent.EncryptionChosen;
import dev.belay.decision.encryption.EncryptionEvent.KeyRenewalAsked;
import dev.belay.decision.encryption.EncryptionEvent.NodeKeyForgotten;
import dev.belay.decision.encryption.EncryptionEvent.NodeKeyTold;
import dev.belay.decision.encryption.EncryptionEvent.PortsClosed;
import dev.belay.model.ServerName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * How a cluster comes to speak encrypted, and back, node by node. Nobody is told to do what others
 * would not hear: ports close once all speak so, and nobody speaks readably before all ports are
 * open again.
 */
public final class EncryptionLife {
    private static final Pattern KEY = Pattern.compile("[A-Za-z0-9+/]{43}=");

    private static final Pattern IPV4 = Pattern.compile("\\d{1,3}(\\.\\d{1,3}){3}");

    private EncryptionLife() {}

    public static Decision<EncryptionEvent, Void> decide(
            Encryption state, Instant at, EncryptionInput input) {
        return switch (input) {
            case EncryptionInput.Choose(var on) when on == state.wanted() ->
                    new Ignored<>("no change");
            case EncryptionInput.Choose(var on) -> accepted(new EncryptionChosen(at, on));
            case EncryptionInput.ForgetKey(var node) when state.of(node).isEmpty() ->
                    new Ignored<>("the node has not published a key");
            case EncryptionInput.ForgetKey(var node) -> {
                var forgotten = new NodeKeyForgotten(at, node);
                yield new Accepted<>(
                        state.wanted()
                                ? List.of(new EncryptionChosen(at, false), forgotten)
                                : List.of(forgotten),
                        List.of());
            }
            case EncryptionInput.RenewKey(var node)
                    when state.renewals().contains(node)
                            || state.of(node).flatMap(NodeKey::next).isPresent() ->
                    new Ignored<>("already in progress");
            case EncryptionInput.RenewKey(var node) when state.of(node).isEmpty() ->
                    new Rejected<>(
                            Reason.CONFLICT, "%s has not published a key yet".formatted(node));
            case EncryptionInput.RenewKey(var node) -> accepted(new KeyRenewalAsked(at, node));
            case EncryptionInput.Begin _ when state.changes() > 0 ->
                    new Ignored<>("encryption already configured");
            case EncryptionInput.Begin _ -> accepted(new EncryptionChosen(at, true));
            case EncryptionInput.Tell(var key) when state.of(key.node()).equals(Optional.of(key)) ->
                    new Ignored<>("already known");
            case EncryptionInput.Tell(var key) -> tell(state, at, key);
            case EncryptionInput.Admit(var node, _, var key) when state.of(node).isPresent() ->
                    state.of(node).filter(known -> known.key().equals(key)).isPresent()
                            ? new Ignored<>("already admitted")
                            : new Rejected<>(
                                    Reason.CONFLICT,
                                    "%1$s has already joined with a different key. If that was this machine, remove it with 'belay server remove %1$s' and join again under a new name"
                                            .formatted(node));
            // It starts as all others are by then.
            case EncryptionInput.Admit(var node, var address, var key) ->
                    tell(
                            state,
                            at,
                            new NodeKey(node, address, key, state.closed(), state.closed()));
            case EncryptionInput.Close(var nodes) ->
                    state.wanted() && !state.closed() && state.isSpokenBy(nodes)
                            ? accepted(new PortsClosed(at))
                            : new Ignored<>("not all nodes encrypt their traffic yet");
        };
    }

    /** Two nodes with one key would take each other's place. */
    private static Decision<EncryptionEvent, Void> tell(Encryption state, Instant at, NodeKey key) {
        if (!key.all().allMatch(half -> KEY.matcher(half).matches())) {
            return new Rejected<>(Reason.CONFLICT, "%s sent an invalid key".formatted(key.node()));
        }
        if (!IPV4.matcher(key.address()).matches()) {
            return new Rejected<>(
                    Reason.CONFLICT,
                    "Cluster encryption requires IPv4, but %s has the address %s"
                            .formatted(key.node(), key.address()));
        }
        return state.keys().stream()
                .filter(one -> !one.node().equals(key.node()))
                .filter(one -> one.all().anyMatch(key.all().toList()::contains))
                .findFirst()
                .<Decision<EncryptionEvent, Void>>map(one ->
                        new Rejected<>(
                                Reason.CONFLICT,
                                "%s has the same key as %s because its data directory was copied. Delete tunnel/key from the copy"
                                        .formatted(key.node(), one.node())))
                .orElseGet(() -> accepted(new NodeKeyTold(at, key)));
    }

    private static Decision<EncryptionEvent, Void> accepted(EncryptionEvent event) {
        return new Accepted<>(List.of(event), List.of());
    }

    /** Exhaustive over events and free of rules. */
    public static Encryption apply(Encryption state, EncryptionEvent event) {
        long changes = state.changes() + 1;
        return switch (event) {
            case EncryptionChosen(_, var on) ->
                    new Encryption(changes, on, false, state.keys(), state.renewals());
            case NodeKeyTold(_, var key) ->
                    new Encryption(
                            changes,
                            state.wanted(),
                            state.closed(),
                            Stream.concat(others(state, key.node()), Stream.of(key)).toList(),
                            key.next().isPresent()
                                    ? renewalsWithout(state, key.node())
                                    : state.renewals());
            case KeyRenewalAsked(_, var node) ->
                    new Encryption(
                            changes,
                            state.wanted(),
                            state.closed(),
                            state.keys(),
                            Stream.concat(state.renewals().stream(), Stream.of(node)).toList());
            case NodeKeyForgotten(_, var node) ->
                    new Encryption(
                            changes,
                            state.wanted(),
                            state.closed(),
                            others(state, node).toList(),
                            renewalsWithout(state, node));
            case PortsClosed _ ->
                    new Encryption(changes, state.wanted(), true, state.keys(), state.renewals());
        };
    }

    private static List<ServerName> renewalsWithout(Encryption state, ServerName node) {
        return state.renewals().stream().filter(one -> !one.equals(node)).toList();
    }

    private static Stream<NodeKey> others(Encryption state, ServerName node) {
        return state.keys().stream().filter(one -> !one.node().equals(node));
    }
}
