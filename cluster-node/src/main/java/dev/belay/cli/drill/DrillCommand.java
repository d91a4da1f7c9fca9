package dev.belay.cli.drill;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.cli.status.StatusCommands;
import dev.belay.os.TimeMark;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay drill}, which tests failover by briefly isolating a server. */
@Command(
        name = "drill",
        description = {
            "Test failover: isolate a server for a minute and check that its VMs fail over as predicted.",
            "VMs that would reboot in a real failure also reboot in a drill. The drill is refused if any VM would stay down.",
            "The server rejoins automatically, even if you interrupt this command.",
            "Exits with code 1 if the result differs from the prediction.",
            "Without <server>, shows the latest results and the drill schedule."
        })
public final class DrillCommand extends ApiCommand implements Callable<Integer> {
    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    /** Exceeds the node's own time limit for a drill. */
    private static final Duration TIMEOUT = Duration.ofMinutes(5);

    @Spec private CommandSpec spec;

    @Parameters(arity = "0..1", paramLabel = "<server>", description = "Server name")
    private String server = "";

    @Option(
            names = "--every",
            paramLabel = "month|never",
            description = {
                "month: run a drill on each server once a month, each on a different day, unless a VM would stay down.",
                "never: remove the schedule"
            })
    private String frequency = "";

    @Option(
            names = "--at",
            paramLabel = "<time>",
            description = "With --every month: local time of day, such as 03:00")
    private String timeOfDay = "";

    @Option(
            names = "--switch-off",
            description =
                    "Allow the fence agent to power off the server. You must power it on again yourself")
    private boolean allowPowerOff;

    public DrillCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        if (!frequency.isEmpty() || !timeOfDay.isEmpty()) {
            return updateSchedule();
        }
        return server.isEmpty() ? connection.run(DrillScheduleEditor::show) : runDrill();
    }

    private int updateSchedule() {
        var error =
                !server.isEmpty()
                        ? "--every applies to all servers. Remove '%s'".formatted(server)
                        : frequency.equals("month") && timeOfDay.isEmpty()
                                ? "--every month requires a time of day, such as --at 03:00"
                                : frequency.equals("never") && !timeOfDay.isEmpty()
                                        ? "--at cannot be used with --every never"
                                        : frequency.equals("month") || frequency.equals("never")
                                                ? ""
                                                : "--every must be month or never, not '%s'"
                                                        .formatted(frequency);
        if (!error.isEmpty()) {
            throw new ParameterException(spec.commandLine(), error);
        }
        return connection.run(session -> {
            if (frequency.equals("month")) {
                DrillScheduleEditor.enable(session, timeOfDay, allowPowerOff);
            } else {
                DrillScheduleEditor.disable(session);
            }
        });
    }

    private int runDrill() {
        return connection.run(session -> {
            var path = ApiPaths.server(server) + "/drill";
            // The server under test will be isolated, so query a different node.
            if (session.client().get("/overview").body().path("node").asString("").equals(server)) {
                session.client().switchToNextNode();
            }
            var query = allowPowerOff ? "?switchOff=true" : "";
            var finalStatus =
                    awaitCompletion(
                            session, path, session.client().sendWithoutBody("POST", path + query));
            var summary = finalStatus.body().path("sentence").asString("") + ".";
            session.print(finalStatus, () -> printResults(session.out(), finalStatus.body()));
            if (!finalStatus.body().path("asForecast").asBoolean(false)) {
                throw new CliException(
                        summary, "For the failover timeline: belay vm failovers <name>");
            }
            if (!session.isJsonOutput()) {
                session.println(summary);
            }
        });
    }

    /**
     * Polls until the drill ends. Only the node that started the drill reports the drill's stage.
     * If a response has no stage, this method switches to the next node.
     */
    private static Response awaitCompletion(Session session, String path, Response initialStatus)
            throws InterruptedException {
        var startedAt = TimeMark.now();
        var lastMessage = "";
        var response = initialStatus;
        while (!isFinished(response.body())) {
            var message = response.body().path("sentence").asString("");
            var elapsed = startedAt.elapsed();
            if (!message.equals(lastMessage)) {
                lastMessage = message;
                session.report(elapsed, message);
            }
            Thread.sleep(POLL_INTERVAL);
            var latestResponse = session.client().get(path);
            boolean isTracked = !latestResponse.body().path("stage").isNull();
            if (isTracked) {
                response = latestResponse;
            }
            if (elapsed.compareTo(TIMEOUT) > 0
                    || (!isTracked && !session.client().switchToNextNode())) {
                throw new CliException(
                        "The node that started the drill is no longer tracking it.",
                        "The server will rejoin automatically. To see what happened to a VM: belay vm failovers <name>");
            }
        }
        return response;
    }

    /**
     * The field "asForecast" says whether the result matched the prediction. It is null until the
     * drill ends.
     */
    private static boolean isFinished(JsonNode drill) {
        return !drill.path("asForecast").isNull();
    }

    private static void printResults(PrintWriter out, JsonNode drill) {
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var vm : drill.path("vms")) {
            rows.addObject()
                    .put("vm", vm.path("vm").asString(""))
                    .put("predicted", describeOutcome(vm.path("forecast")))
                    .put("measured", describeOutcome(vm.path("measured")));
        }
        if (!rows.isEmpty()) {
            TextTable.print(out, rows, "vm", "predicted", "measured");
        }
    }

    private static String describeOutcome(JsonNode outcome) {
        return outcome.isNull()
                ? "stopped or deleted"
                : StatusCommands.WhatIfCommand.describeOutcome(outcome);
    }
}
