package dev.belay.cli.drill;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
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

/** {@code belay drill}. */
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
    private static final Duration PAUSE = Duration.ofMillis(500);

    /** Longer than a node watches a drill. */
    private static final Duration PATIENCE = Duration.ofMinutes(5);

    @Spec
    private CommandSpec spec;

    @Parameters(arity = "0..1", paramLabel = "<server>", description = "Server name")
    private String server = "";

    @Option(
            names = "--every",
            paramLabel = "month|never",
            description = {
                "month: drill each server once a month, each on a different day, unless a VM would stay down.",
                "never: remove the schedule"
            })
    private String every = "";

    @Option(
            names = "--at",
            paramLabel = "<time>",
            description = "With --every month: local time of day, such as 03:00")
    private String at = "";

    @Option(
            names = "--switch-off",
            description =
                    "Allow the fence agent to power off the server. You must power it on again yourself")
    private boolean switchOff;

    public DrillCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        if (!every.isEmpty() || !at.isEmpty()) {
            return plan();
        }
        return server.isEmpty() ? target.run(DrillSchedule::show) : drill();
    }

    private int plan() {
        var fault =
                !server.isEmpty()
                        ? "--every applies to all servers. Remove '%s'".formatted(server)
                        : every.equals("month") && at.isEmpty()
                                ? "--every month requires a time of day, such as --at 03:00"
                                : every.equals("never") && !at.isEmpty()
                                        ? "--at cannot be used with --every never"
                                        : every.equals("month") || every.equals("never")
                                                ? ""
                                                : "--every must be month or never, not '%s'"
                                                        .formatted(every);
        if (!fault.isEmpty()) {
            throw new ParameterException(spec.commandLine(), fault);
        }
        return target.run(session -> {
            if (every.equals("month")) {
                DrillSchedule.plan(session, at, switchOff);
            } else {
                DrillSchedule.end(session);
            }
        });
    }

    private int drill() {
        return target.run(session -> {
            var path = ApiPaths.server(server) + "/drill";
            // The server itself hears nobody meanwhile.
            if (session.client().get("/overview").body().path("node").asText().equals(server)) {
                session.client().askAnother();
            }
            var query = switchOff ? "?switchOff=true" : "";
            var over = untilOver(session, path, session.client().change("POST", path + query));
            var result = over.body().path("sentence").asText() + ".";
            session.print(over, () -> tell(session.out(), over.body()));
            if (!over.body().path("asForecast").asBoolean()) {
                throw new CliException(
                        result, "For the failover timeline: belay vm failovers <name>");
            }
            if (!session.json()) {
                session.println(result);
            }
        });
    }

    private static Answer untilOver(Session session, String path, Answer begun)
            throws InterruptedException {
        var start = TimeMark.now();
        var told = "";
        var answer = begun;
        while (!isOver(answer.body())) {
            var sentence = answer.body().path("sentence").asText();
            var elapsed = start.elapsed();
            if (!sentence.equals(told)) {
                told = sentence;
                session.report(elapsed, sentence);
            }
            Thread.sleep(PAUSE);
            var next = session.client().get(path);
            boolean knows = !next.body().path("stage").isNull();
            if (knows) {
                answer = next;
            }
            if (elapsed.compareTo(PATIENCE) > 0 || (!knows && !session.client().askAnother())) {
                throw new CliException(
                        "The node that started the drill is no longer tracking it.",
                        "The server will rejoin automatically. To see what happened to a VM: belay vm failovers <name>");
            }
        }
        return answer;
    }

    private static boolean isOver(JsonNode drill) {
        return !drill.path("asForecast").isNull();
    }

    private static void tell(PrintWriter out, JsonNode drill) {
        var rows = ApiClient.MAPPER.createArrayNode();
        for (var trial : drill.path("vms")) {
            rows.addObject()
                    .put("vm", trial.path("vm").asText())
                    .put("predicted", inWords(trial.path("forecast")))
                    .put("measured", inWords(trial.path("measured")));
        }
        if (!rows.isEmpty()) {
            Table.print(out, rows, "vm", "predicted", "measured");
        }
    }

    private static String inWords(JsonNode fate) {
        return fate.isNull() ? "stopped or deleted" : StatusCommands.WhatIfCommand.outcome(fate);
    }
}
