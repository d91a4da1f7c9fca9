package dev.belay.cli.status;

import static java.util.stream.Collectors.joining;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.SettingsFile;
import dev.belay.cli.common.TextTable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay alert}. */
@Command(name = "alert", description = "Manage and test alert channels.")
public final class AlertCommand extends ApiCommand {

    public AlertCommand(Environment environment) {
        super(environment);
    }

    @Command(
            description =
                    "Send a test alert from the node that this command connects to, and report the result.")
    int test() {
        return connection.run(session -> {
            var response = session.client().sendWithoutBody("POST", "/alerts/test");
            if (response.body().isEmpty()) {
                throw new CliException(
                        "No alert channel is configured on this node.",
                        "Add one: belay alert set <name> -f <file>");
            }
            var channels = response.body();
            session.print(
                    response,
                    () -> channels.forEach(channel -> session.println(formatResult(channel))));
            if (channels.valueStream()
                    .anyMatch(channel -> !channel.path("fault").asString("").isEmpty())) {
                throw new CliException(
                        "An alert channel failed.",
                        "It must work from every node, because any of them may send alerts."
                                + (channels.valueStream().anyMatch(AlertCommand::isFailedWebhook)
                                        ? " If a webhook rejects the payload, set its format (in belay.conf: belay.alerts.webhook-format)."
                                        : ""));
            }
        });
    }

    @Command(
            description = "Add or replace an alert channel for all nodes.",
            footer = {
                "",
                "The file is YAML. A webhook has url, and optionally format. A mail channel has to and server, and optionally port, tls, user, password and from.",
                "",
                "An SNMP channel has type: snmp and server, and either community (version 2c), or user and password (version 3). Optional: port, inform, privacyPassword, authentication and engineId.",
                "",
                "A syslog channel has type: syslog and server. Optional: port, tls, caCertificate, facility, and activity: true for the activity log."
            })
    int set(
            @Parameters(paramLabel = "<name>", description = "Channel name") String name,
            @Mixin SettingsFile file) {
        return connection.run(session ->
                session.printSummary(
                        session.client().send("PUT", path(name), file.read()),
                        () -> name + " was saved. To try it: belay alert test"));
    }

    @Command(
            description =
                    "List the alert channels that are stored in the cluster. Those in belay.conf are not shown.")
    int list() {
        return connection.run(session -> {
            var response = session.client().get("/alert-channels");
            session.print(
                    response,
                    () ->
                            TextTable.print(
                                    session.out(),
                                    ApiClient.MAPPER
                                            .createArrayNode()
                                            .addAll(
                                                    response.body()
                                                            .valueStream()
                                                            .map(AlertCommand::toRow)
                                                            .toList()),
                                    "name",
                                    "type",
                                    "receiver",
                                    "settings"));
        });
    }

    @Command(description = "Remove an alert channel.")
    int remove(@Parameters(paramLabel = "<name>", description = "Channel name") String name) {
        return connection.run(session ->
                session.printSummary(
                        session.client().sendWithoutBody("DELETE", path(name)),
                        () -> name + " was removed."));
    }

    private static JsonNode toRow(JsonNode channel) {
        int port = channel.path("port").asInt(0);
        var settings =
                Stream.of(
                                "to",
                                "format",
                                "tls",
                                "user",
                                "inform",
                                "encrypted",
                                "engineId",
                                "facility",
                                "activity")
                        .filter(field -> !channel.path(field).asString("").matches("|false"))
                        .map(field ->
                                channel.path(field).isBoolean()
                                        ? field
                                        : field + " " + channel.path(field).asString(""))
                        .collect(joining(", "));
        return ApiClient.MAPPER
                .createObjectNode()
                .put("name", channel.path("name").asString(""))
                .put("type", channel.path("type").asString("-"))
                .put(
                        "receiver",
                        channel.path("host").asString(channel.path("server").asString(""))
                                + (port > 0 ? " port " + port : ""))
                .put("settings", settings);
    }

    private static boolean isFailedWebhook(JsonNode result) {
        return result.path("way").asString("").startsWith("webhook")
                && !result.path("fault").asString("").isEmpty();
    }

    private static String path(String name) {
        return "/alert-channels/" + ApiPaths.encode(name);
    }

    /**
     * In the API response, "way" is the channel's name and "fault" is the error. For mail, "said"
     * is the receipt: the recipient and the mail server's reply.
     */
    private static String formatResult(JsonNode channel) {
        var error = channel.path("fault").asString("");
        // Older Belay versions omit this field.
        var receipt = channel.path("said").asString("");
        var outcome = !error.isEmpty() ? error : receipt.isEmpty() ? "sent" : "sent to " + receipt;
        return channel.path("way").asString("") + ": " + outcome;
    }
}
