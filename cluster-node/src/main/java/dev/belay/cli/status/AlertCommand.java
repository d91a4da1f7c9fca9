package dev.belay.cli.status;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import picocli.CommandLine.Command;

/** Implements {@code belay alert}, which tests alert delivery. */
@Command(name = "alert", description = "Test alert delivery.")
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
                        "Set belay.alerts.mail, command or webhook in its belay.conf, and restart it.");
            }
            var channels = response.body();
            session.print(
                    response,
                    () -> channels.forEach(channel -> session.println(formatResult(channel))));
            if (channels.valueStream()
                    .anyMatch(channel -> !channel.path("fault").asText().isEmpty())) {
                throw new CliException(
                        "An alert channel failed.",
                        "Fix it on all nodes, because any of them may send alerts. If a webhook rejects the payload, set belay.alerts.webhook-format.");
            }
        });
    }

    /**
     * In the API response, "way" is the channel's name and "fault" is the error. For mail, "said"
     * is the receipt: the recipient and the mail server's reply.
     */
    private static String formatResult(JsonNode channel) {
        var error = channel.path("fault").asText();
        // Older Belay versions omit this field.
        var receipt = channel.path("said").asText();
        var outcome = !error.isEmpty() ? error : receipt.isEmpty() ? "sent" : "sent to " + receipt;
        return channel.path("way").asText() + ": " + outcome;
    }
}
