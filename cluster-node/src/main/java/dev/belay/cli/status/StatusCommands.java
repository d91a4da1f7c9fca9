package dev.belay.cli.status;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.model.ByteProgress;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicBoolean;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/**
 * Implements {@code belay status} and {@code belay what-if}, which show the cluster's health and
 * the predicted effect of a node failure.
 */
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
            var isActionRequired = new AtomicBoolean();
            int exitCode =
                    connection.run(session -> {
                        var response = session.client().get("/concerns");
                        isActionRequired.set(response.body().path("act").asBoolean(false));
                        session.print(response, () -> printStatus(session.out(), response.body()));
                    });
            return isActionRequired.get() ? ConnectionOptions.EXIT_FAILURE : exitCode;
        }

        /** In the API's JSON, "sentence" is the summary and "concerns" lists the open problems. */
        private static void printStatus(PrintWriter out, JsonNode status) {
            var scope = status.path("scope").asString("");
            out.println("%s. %s.".formatted(status.path("sentence").asString(""), scope));
            var log = status.path("log");
            if (log.isObject()) {
                out.println(
                        "Cluster log on this node: %d events in %s, and %s in the archive."
                                .formatted(
                                        log.path("events").asLong(0),
                                        ByteProgress.formatSize(log.path("bytes").asLong(0)),
                                        ByteProgress.formatSize(
                                                log.path("archiveBytes").asLong(0))));
            }
            for (var concern : status.path("concerns")) {
                out.println();
                out.println(concern.path("title").asString(""));
                printField(out, "Why", concern.path("why").asString(""));
                printField(out, "What to do", concern.path("todo").asString(""));
                printField(out, "Down or unknown", TextTable.joinWithCommas(concern.path("down")));
                printField(
                        out,
                        "Not protected",
                        TextTable.joinWithCommas(concern.path("unprotected")));
            }
        }

        private static void printField(PrintWriter out, String label, String text) {
            if (!text.isEmpty()) {
                out.println("  %s: %s".formatted(label, text));
            }
        }
    }

    @Command(
            name = "what-if",
            description = {
                "Predict what would happen if a node, or another site, failed now. Changes nothing.",
                "The prediction shows what Belay would decide. Recovery times are based on the slowest recent failovers."
            })
    public static final class WhatIfCommand extends ApiCommand implements Callable<Integer> {

        @Parameters(paramLabel = "<node>", description = "Server or witness name")
        private String node = "";

        @Option(names = "--site", description = "The name is that of another site")
        private boolean isSite;

        public WhatIfCommand(Environment environment) {
            super(environment);
        }

        @Override
        public Integer call() {
            if (isSite) {
                return connection.run(this::forecastSiteLoss);
            }
            return connection.run(session -> {
                var response =
                        session.client()
                                .get("/servers/%s/what-if".formatted(ApiPaths.encode(node)));
                session.print(response, () -> printForecast(session.out(), response.body()));
            });
        }

        private void forecastSiteLoss(Session session) throws InterruptedException {
            var response = session.client().get(ApiPaths.site(node) + "/what-if");
            var forecast = response.body();
            session.print(
                    response,
                    () -> {
                        session.println(forecast.path("sentence").asString("") + ".");
                        forecast.path("vms")
                                .forEach(vm ->
                                        session.println(
                                                "  %s %s"
                                                        .formatted(
                                                                vm.path("vm").asString(""),
                                                                vm.path("explanation")
                                                                        .asString(""))));
                        session.reportWarnings(forecast);
                    });
        }

        /**
         * In the API's JSON, "fates" lists the outcome for each VM, and "copyOn" is the server to
         * which a VM would then replicate.
         */
        static void printForecast(PrintWriter out, JsonNode forecast) {
            out.println(
                    forecast.path("sentence").asString("")
                            + ". "
                            + forecast.path("why").asString(""));
            for (var vmOutcome : forecast.path("fates")) {
                var replicaServer = vmOutcome.path("copyOn");
                var outcome = describeOutcome(vmOutcome);
                var replicaSuffix =
                        replicaServer.isNull()
                                ? ""
                                : (outcome.endsWith(".") ? " It then" : "; then")
                                        + " replicates to "
                                        + replicaServer.asString("");
                out.println(
                        "  %s %s%s"
                                .formatted(
                                        vmOutcome.path("vm").asString(""), outcome, replicaSuffix));
            }
        }

        /** Describes the predicted or measured effect of a failure on a VM. */
        public static String describeOutcome(JsonNode vmOutcome) {
            var server = vmOutcome.path("server").asString("");
            return switch (vmOutcome.path("outcome").asString("")) {
                case "BOOTS" -> "restarts on " + server + delaySuffix(vmOutcome);
                case "TAKEN_OVER" -> "fails over to " + server + delaySuffix(vmOutcome);
                case "RUNS_ON" -> "keeps running on " + server + ", but loses redundancy";
                case "STANDS_STILL" -> "is paused";
                default ->
                        "stays down"
                                + (vmOutcome.has("explanation")
                                        ? ": " + vmOutcome.path("explanation").asString("")
                                        : "");
            };
        }

        private static String delaySuffix(JsonNode vmOutcome) {
            var delayMillis = vmOutcome.path("afterMs");
            return delayMillis.isNull()
                    ? ""
                    : String.format(Locale.ROOT, " after %.1f s", delayMillis.asLong(0) / 1000.0);
        }
    }
}
