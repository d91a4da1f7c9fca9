package dev.belay.feature.alert;

import dev.belay.decision.alert.Alert;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * How messages leave this node. A program or another server that hangs holds up nothing but its own
 * messages.
 *
 * @param command a line for the shell that is run with each message; empty: none
 * @param mail empty: nobody gets any
 */
record AlertTransports(String command, Webhook webhook, Optional<AlertMail> mail) {

    static final Duration LIMIT = Duration.ofSeconds(20);

    private static final int MOST_SAID = 500;
    private static final Duration LAST_WORDS = Duration.ofSeconds(5);

    interface Carriage {
        /** Waits, but not for ever. */
        Delivery carry(Alert alert) throws IOException, InterruptedException;
    }

    /**
     * One destination; each mail address is its own.
     *
     * @param trial the same with a time limit for somebody who waits
     */
    record Way(String name, Carriage regular, Carriage trial) {
        Way(String name, Carriage carriage) {
            this(name, carriage, carriage);
        }

        Delivery send(Alert alert) {
            return delivered(name, regular, alert);
        }

        Delivery test(Alert alert) {
            return delivered(name, trial, alert);
        }
    }

    List<Way> all() {
        var ways = new ArrayList<Way>();
        if (!command.isEmpty()) {
            ways.add(new Way("command", alert -> outcome("command", run(alert))));
        }
        if (!webhook.url().isEmpty() && !webhook.isMonitor()) {
            ways.add(
                    new Way(
                            "webhook",
                            alert ->
                                    outcome(
                                            "webhook",
                                            WebhookClient.send(webhook.message(alert)))));
        }
        mail.ifPresent(server ->
                server.to()
                        .forEach(to ->
                                ways.add(
                                        new Way(
                                                "mail",
                                                alert -> server.send(alert, to),
                                                alert -> server.tryOut(alert, to)))));
        return ways;
    }

    /**
     * @param fault empty: there is none
     */
    private static Delivery outcome(String way, String fault) {
        return fault.isEmpty() ? Delivery.sent(way) : Delivery.failed(way, fault);
    }

    private static Delivery delivered(String name, Carriage carriage, Alert alert) {
        try {
            return carriage.carry(alert);
        } catch (IOException | RuntimeException e) {
            return Delivery.failed(name, String.valueOf(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Delivery.failed(name, "interrupted");
        }
    }

    /** What people named VMs and servers is in variables and the input, never in the command. */
    private String run(Alert alert) throws IOException, InterruptedException {
        var variables =
                Map.of(
                        "BELAY_ALERT", AlertText.title(alert),
                        "BELAY_ALERT_TEXT", AlertText.plain(alert),
                        "BELAY_ALERT_OVER", String.valueOf(alert.over()));
        var shell = Tool.of(List.of("sh", "-c", command)).withEnvironment(variables);
        var running = shell.withInput(AlertText.json(alert)).start();
        var process = running.process();
        if (!process.waitFor(LIMIT.toMillis(), TimeUnit.MILLISECONDS)) {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
            return "timed out after %d s".formatted(LIMIT.toSeconds());
        }
        if (process.exitValue() == 0) {
            return "";
        }
        var output = running.output(LAST_WORDS).getBytes(StandardCharsets.UTF_8);
        var said = new String(output, 0, Math.min(output.length, MOST_SAID), StandardCharsets.UTF_8);
        return "exited with status %d. %s".formatted(process.exitValue(), said.strip()).strip();
    }
}
