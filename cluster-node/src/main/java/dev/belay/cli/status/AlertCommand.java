package dev.belay.cli.status;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import picocli.CommandLine.Command;

/** {@code belay alert}. */
@Command(name = "alert", description = "Test alert delivery.")
public final class AlertCommand extends ApiCommand {

    public AlertCommand(Environment environment) {
        super(environment);
    }

    @Command(
            description = "Send a test alert from the queried node and report the result.")
    int test() {
        return target.run(session -> {
            var answer = session.client().change("POST", "/alerts/test");
            if (answer.body().isEmpty()) {
                throw new CliException(
                        "No alert channel is configured on this node.",
                        "Set belay.alerts.mail, command or webhook in its belay.conf, and restart it.");
            }
            var ways = answer.body();
            session.print(answer, () -> ways.forEach(way -> session.println(line(way))));
            if (ways.valueStream().anyMatch(way -> !way.path("fault").asText().isEmpty())) {
                throw new CliException(
                        "An alert channel failed.",
                        "Fix it on all nodes, because any of them may send alerts. If a webhook rejects the payload, set belay.alerts.webhook-format.");
            }
        });
    }

    private static String line(JsonNode way) {
        var fault = way.path("fault").asText();
        // Nodes of earlier releases do not tell it.
        var said = way.path("said").asText();
        var outcome = !fault.isEmpty() ? fault : said.isEmpty() ? "sent" : "sent to " + said;
        return way.path("way").asText() + ": " + outcome;
    }
}
