package dev.belay.cli.cluster;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/**
 * Implements {@code belay disarm} and {@code belay arm}, which suspend and resume automatic
 * failover.
 */
public final class ArmCommands {
    private ArmCommands() {}

    @Command(
            name = "disarm",
            description =
                    "Suspend automatic failover. For the given duration, no server is fenced and no VM is restarted on another server.")
    public static final class Disarm extends ApiCommand implements Callable<Integer> {

        @Spec private CommandSpec commandSpec;

        @Option(
                names = "--for",
                required = true,
                paramLabel = "<time>",
                description = "Duration, such as 90s, 30m or 2h (maximum: 24h)")
        private String durationText = "";

        @Option(
                names = "--reason",
                required = true,
                paramLabel = "<text>",
                description = "Reason, shown to other users")
        private String reason = "";

        public Disarm(Environment environment) {
            super(environment);
        }

        @Override
        public Integer call() {
            var duration = Durations.parse(commandSpec, durationText);
            return connection.run(session -> {
                var body = ApiClient.MAPPER.createObjectNode();
                body.put("forSeconds", duration.toSeconds());
                body.put("reason", reason);
                Optional.ofNullable(System.getProperty("user.name"))
                        .filter(name -> !name.isBlank())
                        .ifPresent(name -> body.put("by", name));
                printDisarmState(session, session.client().post("/disarm", body));
            });
        }
    }

    @Command(
            name = "arm",
            description = "Resume automatic failover before the disarm period expires.")
    public static final class Arm extends ApiCommand implements Callable<Integer> {

        public Arm(Environment environment) {
            super(environment);
        }

        @Override
        public Integer call() {
            return connection.run(session ->
                    printDisarmState(session, session.client().sendWithoutBody("POST", "/arm")));
        }
    }

    private static void printDisarmState(Session session, Response response) {
        session.printSummary(
                response,
                () ->
                        disarmedNotice(response.body())
                                .orElse("Armed: automatic failover is enabled."));
    }

    public static Optional<String> disarmedNotice(JsonNode disarmState) {
        return disarmState.path("disarmed").asBoolean(false)
                ? Optional.of(
                        "DISARMED until %s by %s: %s. Automatic failover resumes in %d s. To resume it now: belay arm"
                                .formatted(
                                        disarmState.path("until").asString(""),
                                        disarmState.path("by").asString(""),
                                        disarmState.path("reason").asString(""),
                                        disarmState.path("leftSeconds").asLong(0)))
                : Optional.empty();
    }
}
