package dev.belay.cli.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Answer;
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

/** {@code belay disarm} and {@code belay arm}. */
public final class ArmCommands {
    private ArmCommands() {}

    @Command(
            name = "disarm",
            description =
                    "Suspend automatic failover. Until the time expires, no server is fenced and no VM is restarted on another server.")
    public static final class Disarm extends ApiCommand implements Callable<Integer> {

        @Spec
        private CommandSpec spec;

        @Option(
                names = "--for",
                required = true,
                paramLabel = "<time>",
                description = "Duration, such as 90s, 30m or 2h (maximum: 24h)")
        private String time = "";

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
            var length = Durations.parse(spec, time);
            return target.run(session -> {
                var body = ApiClient.MAPPER.createObjectNode();
                body.put("forSeconds", length.toSeconds());
                body.put("reason", reason);
                Optional.ofNullable(System.getProperty("user.name"))
                        .filter(name -> !name.isBlank())
                        .ifPresent(name -> body.put("by", name));
                tell(session, session.client().post("/disarm", body));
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
            return target.run(session -> tell(session, session.client().change("POST", "/arm")));
        }
    }

    private static void tell(Session session, Answer answer) {
        session.printLine(
                answer,
                () -> notice(answer.body()).orElse("Armed: automatic failover is enabled."));
    }

    /** What everybody should see while the cluster is disarmed. */
    public static Optional<String> notice(JsonNode disarm) {
        return disarm.path("disarmed").asBoolean()
                ? Optional.of(
                        "DISARMED until %s by %s: %s. Automatic failover resumes in %d s. To resume it now: belay arm"
                                .formatted(
                                        disarm.path("until").asText(),
                                        disarm.path("by").asText(),
                                        disarm.path("reason").asText(),
                                        disarm.path("leftSeconds").asLong()))
                : Optional.empty();
    }
}
