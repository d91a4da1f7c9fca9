package dev.belay.decision.alert;

import dev.belay.decision.Decision;
import dev.belay.decision.access.Secret;
import dev.belay.model.JournalEvent;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The alert channels that are stored in the cluster. Each node also uses those in its belay.conf.
 */
public record AlertReceivers(List<Receiver> all) {
    public static final AlertReceivers NONE = new AlertReceivers(List.of());
    private static final int MAX_RECEIVERS = 10;

    public AlertReceivers {
        all = List.copyOf(all);
    }

    public sealed interface Receiver {
        String name();
    }

    /** The URL is a secret, because it usually contains a token. */
    public record WebhookReceiver(String name, Secret url, String format) implements Receiver {}

    /** The fields mean the same as the settings under belay.alerts.mail. */
    public record MailReceiver(
            String name,
            String to,
            String server,
            int port,
            String tls,
            String user,
            Secret password,
            String from)
            implements Receiver {}

    public sealed interface Input {}

    public record SetReceiver(Receiver receiver) implements Input {}

    public record RemoveReceiver(String name) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record ReceiverSet(Instant at, Receiver receiver) implements Event {}

    public record ReceiverRemoved(Instant at, String name) implements Event {}

    public Optional<Receiver> find(String name) {
        return all.stream().filter(receiver -> receiver.name().equals(name)).findFirst();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case SetReceiver(var receiver) when all.contains(receiver) ->
                    new Decision.Ignored<>("no change");
            case SetReceiver(var receiver)
                    when find(receiver.name()).isEmpty() && all.size() >= MAX_RECEIVERS ->
                    Decision.conflict(
                            "A cluster can have at most %d alert channels"
                                    .formatted(MAX_RECEIVERS));
            case SetReceiver(var receiver) -> Decision.accepted(new ReceiverSet(at, receiver));
            case RemoveReceiver(var name) ->
                    find(name).isPresent()
                            ? Decision.accepted(new ReceiverRemoved(at, name))
                            : Decision.conflict("There is no such alert channel");
        };
    }

    public AlertReceivers apply(Event event) {
        return switch (event) {
            case ReceiverSet(_, var receiver) ->
                    new AlertReceivers(
                            Stream.concat(except(receiver.name()), Stream.of(receiver)).toList());
            case ReceiverRemoved(_, var name) -> new AlertReceivers(except(name).toList());
        };
    }

    private Stream<Receiver> except(String name) {
        return all.stream().filter(receiver -> !receiver.name().equals(name));
    }
}
