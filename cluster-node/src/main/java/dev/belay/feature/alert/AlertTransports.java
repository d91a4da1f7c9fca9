package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.config.AlertSettings;
import dev.belay.config.MailAccount;
import dev.belay.decision.alert.Alert;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.model.ServerName;
import dev.belay.os.Tool;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The configured ways of delivering alerts from this node. If one destination hangs, alerts to the
 * others are not delayed.
 *
 * @param command a shell command to run for each alert; empty if not configured
 * @param mailer empty if mail is not configured
 * @param other a destination that only a stored channel can have
 */
record AlertTransports(
        String command,
        Webhook webhook,
        Optional<AlertMailer> mailer,
        Optional<Destination> other) {

    static final Duration SEND_TIMEOUT = Duration.ofSeconds(20);

    private static final int MAX_OUTPUT_BYTES = 500;
    private static final Duration OUTPUT_DRAIN_TIMEOUT = Duration.ofSeconds(5);

    AlertTransports(String command, Webhook webhook, Optional<AlertMailer> mailer) {
        this(command, webhook, mailer, Optional.empty());
    }

    interface Sender {
        /** Sends an alert, and blocks until the delivery ends or times out. */
        DeliveryResult send(Alert alert) throws IOException, InterruptedException;
    }

    /**
     * A receiver of alerts: the command, the webhook or one mail recipient.
     *
     * @param testSender sends test alerts; may time out sooner, because a user is waiting for the
     *     result
     */
    record Destination(String name, Sender sender, Sender testSender) {
        Destination(String name, Sender sender) {
            this(name, sender, sender);
        }

        DeliveryResult send(Alert alert) {
            return trySend(name, sender, alert);
        }

        /** Tells apart the destinations of several channels of one kind. */
        Destination withSuffix(String suffix) {
            var newName = name + suffix;
            return new Destination(
                    newName,
                    alert -> send(alert).withChannel(newName),
                    alert -> sendTest(alert).withChannel(newName));
        }

        DeliveryResult sendTest(Alert alert) {
            return trySend(name, testSender, alert);
        }
    }

    /**
     * Returns the destinations for alerts, excluding a webhook that expects periodic status reports
     * instead.
     */
    List<Destination> destinations() {
        var destinations = new ArrayList<Destination>();
        if (!command.isEmpty()) {
            destinations.add(
                    new Destination("command", alert -> toResult("command", runCommand(alert))));
        }
        if (!webhook.url().isEmpty() && !webhook.expectsPeriodicStatus()) {
            destinations.add(
                    new Destination(
                            "webhook",
                            alert ->
                                    toResult(
                                            "webhook",
                                            WebhookClient.send(webhook.alertPayload(alert)))));
        }
        mailer.ifPresent(mailSender ->
                mailSender
                        .recipients()
                        .forEach(recipient ->
                                destinations.add(
                                        new Destination(
                                                "mail",
                                                alert -> mailSender.send(alert, recipient),
                                                alert -> mailSender.sendTest(alert, recipient)))));
        other.ifPresent(destinations::add);
        return destinations;
    }

    static AlertTransports of(
            AlertReceivers.Receiver receiver,
            Function<MailAccount, AlertMailer> mailers,
            ServerName self) {
        return switch (receiver) {
            case AlertReceivers.WebhookReceiver(_, var url, var format) ->
                    new AlertTransports("", new Webhook(url.value(), format), Optional.empty());
            case AlertReceivers.SnmpReceiver snmp ->
                    of(new Destination(SnmpSender.CHANNEL, new SnmpSender(snmp, self)::send));
            case AlertReceivers.SyslogReceiver syslog ->
                    of(
                            new Destination(
                                    "syslog",
                                    alert ->
                                            new SyslogSender(syslog, self)
                                                    .send(
                                                            "syslog",
                                                            List.of(
                                                                    SyslogMessage.of(
                                                                            alert,
                                                                            Instant.now())))));
            case AlertReceivers.MailReceiver mail ->
                    new AlertTransports(
                            "",
                            Webhook.NONE,
                            Optional.of(
                                    mailers.apply(AlertSettings.toAccount(mail))
                                            .withPassword(mail.password())));
        };
    }

    private static AlertTransports of(Destination destination) {
        return new AlertTransports("", Webhook.NONE, Optional.empty(), Optional.of(destination));
    }

    private static DeliveryResult toResult(String destinationName, String error) {
        return error.isEmpty()
                ? DeliveryResult.sent(destinationName)
                : DeliveryResult.failed(destinationName, error);
    }

    private static DeliveryResult trySend(String destinationName, Sender sender, Alert alert) {
        try {
            return sender.send(alert);
        } catch (IOException | RuntimeException e) {
            return DeliveryResult.failed(destinationName, String.valueOf(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return DeliveryResult.failed(destinationName, "interrupted");
        }
    }

    /**
     * Runs the command and returns an error message, or an empty string on success. To prevent
     * shell injection, the alert is passed only through environment variables and standard input.
     */
    private String runCommand(Alert alert) throws IOException, InterruptedException {
        var variables =
                Map.of(
                        "BELAY_ALERT", AlertText.title(alert),
                        "BELAY_ALERT_TEXT", AlertText.body(alert),
                        "BELAY_ALERT_OVER", String.valueOf(alert.isResolution()));
        var shell = Tool.of(List.of("sh", "-c", command)).withEnvironment(variables);
        var execution = shell.withInput(AlertText.json(alert)).start();
        var process = execution.process();
        if (!process.waitFor(SEND_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
            return "timed out after %d s".formatted(SEND_TIMEOUT.toSeconds());
        }
        if (process.exitValue() == 0) {
            return "";
        }
        var output = execution.awaitMessages(OUTPUT_DRAIN_TIMEOUT).getBytes(UTF_8);
        var truncatedOutput =
                new String(output, 0, Math.min(output.length, MAX_OUTPUT_BYTES), UTF_8);
        return "exited with status %d. %s"
                .formatted(process.exitValue(), truncatedOutput.strip())
                .strip();
    }
}
