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

        /** Returns the receiver without the state that changes as it is used. */
        default Receiver settings() {
            return this;
        }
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

    /**
     * Receives SNMP notifications.
     *
     * @param community empty for version 3, which has a user instead
     * @param informs whether the receiver must acknowledge each notification
     */
    public record SnmpReceiver(
            String name,
            String server,
            int port,
            Secret community,
            Optional<SnmpUser> user,
            boolean informs)
            implements Receiver {}

    /**
     * The credentials for SNMP version 3.
     *
     * @param privacyPassword empty if notifications are not encrypted
     * @param engineId in hexadecimal; all nodes send traps as this one engine
     */
    public record SnmpUser(
            String name,
            String authentication,
            Secret password,
            Secret privacyPassword,
            String engineId) {}

    /**
     * Receives syslog messages over TCP.
     *
     * @param caCertificate in PEM format; empty to trust the system's authorities
     * @param sendsActivity whether it gets the activity log too
     */
    public record SyslogReceiver(
            String name,
            String server,
            int port,
            boolean usesTls,
            String caCertificate,
            String facility,
            boolean sendsActivity,
            ForwardedActivity forwarded)
            implements Receiver {
        @Override
        public Receiver settings() {
            return withForwarded(ForwardedActivity.NONE);
        }

        SyslogReceiver withForwarded(ForwardedActivity position) {
            return new SyslogReceiver(
                    name, server, port, usesTls, caCertificate, facility, sendsActivity, position);
        }
    }

    public sealed interface Input {}

    public record SetReceiver(Receiver receiver) implements Input {}

    public record RemoveReceiver(String name) implements Input {}

    public record RecordForwarding(String name, ForwardedActivity position) implements Input {}

    public sealed interface Event extends JournalEvent {}

    public record ReceiverSet(Instant at, Receiver receiver) implements Event {}

    public record ReceiverRemoved(Instant at, String name) implements Event {}

    public record ActivityForwarded(Instant at, String name, ForwardedActivity position)
            implements Event {}

    public Optional<ForwardedActivity> forwardedTo(String name) {
        return find(name)
                .filter(SyslogReceiver.class::isInstance)
                .map(receiver -> ((SyslogReceiver) receiver).forwarded());
    }

    public Optional<Receiver> find(String name) {
        return all.stream().filter(receiver -> receiver.name().equals(name)).findFirst();
    }

    public Decision<Event, Void> decide(Instant at, Input input) {
        return switch (input) {
            case SetReceiver(var receiver)
                    when find(receiver.name())
                            .map(Receiver::settings)
                            .equals(Optional.of(receiver)) ->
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
            // A former leader's report may arrive late.
            case RecordForwarding(var name, var position) ->
                    forwardedTo(name).filter(position::isAfter).isPresent()
                            ? Decision.accepted(new ActivityForwarded(at, name, position))
                            : new Decision.Ignored<>("no progress");
        };
    }

    public AlertReceivers apply(Event event) {
        return switch (event) {
            case ReceiverSet(_, var receiver) ->
                    new AlertReceivers(
                            Stream.concat(
                                            except(receiver.name()),
                                            Stream.of(
                                                    withPosition(receiver, positionFor(receiver))))
                                    .toList());
            case ActivityForwarded(_, var name, var position) ->
                    new AlertReceivers(
                            all.stream()
                                    .map(each ->
                                            each.name().equals(name)
                                                    ? withPosition(each, position)
                                                    : each)
                                    .toList());
            case ReceiverRemoved(_, var name) -> new AlertReceivers(except(name).toList());
        };
    }

    /** Another server has none of the entries. */
    private ForwardedActivity positionFor(Receiver receiver) {
        return receiver instanceof SyslogReceiver next
                        && find(next.name()).orElse(next) instanceof SyslogReceiver old
                        && old.server().equals(next.server())
                        && old.port() == next.port()
                ? old.forwarded()
                : ForwardedActivity.NONE;
    }

    private static Receiver withPosition(Receiver receiver, ForwardedActivity position) {
        return receiver instanceof SyslogReceiver syslog
                ? syslog.withForwarded(position)
                : receiver;
    }

    private Stream<Receiver> except(String name) {
        return all.stream().filter(receiver -> !receiver.name().equals(name));
    }
}
