package dev.belay.cli.status;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Table;
import dev.belay.cli.common.Target;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code belay status} and {@code belay what-if}: what the page says, for a terminal. */
public final class StatusCommands {
    private StatusCommands() {}

    @Command(
            name = "status",
            description = {
                "Show cluster health, any problems and how to fix them.",
                "Exits with code 1 if action is required."
            })
    public static final class StatusCommand extends ApiCommand implements Callable<Integer> {

        public StatusCommand(Environment environment) {
            super(environment);
        }

        @Override
        public Integer call() {
            var act = new AtomicBoolean();
            int code =
                    target.run(session -> {
                        var answer = session.client().get("/concerns");
                        act.set(answer.body().path("act").asBoolean());
                        session.print(answer, () -> tell(session.out(), answer.body()));
                    });
            return act.get() ? Target.FAILED : code;
        }

        private static void tell(PrintWriter out, JsonNode status) {
            var scope = status.path("scope").asText();
            out.println("%s. %s.".formatted(status.path("sentence").asText(), scope));
            for (var concern : status.path("concerns")) {
                out.println();
                out.println(concern.path("title").asText());
                line(out, "Why", concern.path("why").asText());
                line(out, "What to do", concern.path("todo").asText());
                line(out, "Down", Table.joined(concern.path("down")));
                line(out, "Not protected", Table.joined(concern.path("unprotected")));
            }
        }

        private static void line(PrintWriter out, String what, String text) {
            if (!text.isEmpty()) {
                out.println("  %s: %s".formatted(what, text));
            }
        }
    }

    @Command(
            name = "what-if",
            description = {
                "Predict what would happen if a node failed now. Changes nothing.",
                "The prediction shows what Belay would decide. Times are the longest measured so far."
            })
    public static final class WhatIfCommand extends ApiCommand implements Callable<Integer> {

        @Parameters(paramLabel = "<node>", description = "Server or witness name")
        private String node = "";

        public WhatIfCommand(Environment environment) {
            super(environment);
        }

        @Override
        public Integer call() {
            return target.run(session -> {
                var answer =
                        session.client()
                                .get("/servers/%s/what-if".formatted(ApiPaths.encoded(node)));
                session.print(answer, () -> tell(session.out(), answer.body()));
            });
        }

        private static void tell(PrintWriter out, JsonNode forecast) {
            out.println(forecast.path("sentence").asText() + ". " + forecast.path("why").asText());
            for (var fate : forecast.path("fates")) {
                var copyOn = fate.path("copyOn");
                var copy = copyOn.isNull() ? "" : "; then replicates to " + copyOn.asText();
                out.println("  %s %s%s".formatted(fate.path("vm").asText(), outcome(fate), copy));
            }
        }

        /** What becomes of a VM, or became of it, in a few words. */
        public static String outcome(JsonNode fate) {
            var on = fate.path("server").asText();
            return switch (fate.path("outcome").asText()) {
                case "BOOTS" -> "restarts on " + on + after(fate);
                case "TAKEN_OVER" -> "fails over to " + on + after(fate);
                case "RUNS_ON" -> "keeps running on " + on + ", but loses redundancy";
                case "STANDS_STILL" -> "is paused";
                default ->
                        "stays down"
                                + (fate.has("explanation")
                                        ? ": " + fate.path("explanation").asText()
                                        : "");
            };
        }

        private static String after(JsonNode fate) {
            var after = fate.path("afterMs");
            return after.isNull()
                    ? ""
                    : String.format(Locale.ROOT, " after %.1f s", after.asLong() / 1000.0);
        }
    }
}
