package dev.belay.cli.cluster;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** Implements {@code belay cluster shutdown}. */
@Command(
        name = "shutdown",
        description = {
            "Stop all VMs in reverse start order, then power off all nodes.",
            "When the nodes have booted again, the VMs that were running start.",
            "Without a terminal, as in a UPS script, it does not ask for confirmation."
        })
@SuppressWarnings("NullAway.Init") // picocli sets the fields.
final class ShutdownCommand implements Callable<Integer> {
    private static final String PATH = "/cluster/shutdown";
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration RETRY_TIME = Duration.ofSeconds(30);
    private static final Set<String> RETRYABLE_CODES =
            Set.of("", "outcome-unknown", "not-answering", "not-ready");
    private static final int MAX_LISTED_VMS = 10;

    @ParentCommand private ClusterCommand cluster;
    @Spec private CommandSpec spec;

    @Option(
            names = "--within",
            paramLabel = "<duration>",
            description =
                    "Time until the machines must be off, from 1m to 24h. Guests that take too long are killed (default: 5m)")
    private String within = "5m";

    @Option(names = "--cancel", description = "Cancel the shutdown, and start the VMs again")
    private boolean cancel;

    @Option(names = "--yes", description = "Do not ask for confirmation")
    private boolean isConfirmed;

    @Override
    public Integer call() {
        if (cancel) {
            return cluster.connection.run(ShutdownCommand::cancel);
        }
        var limit = Durations.parse(spec, "--within", within);
        if (limit.toMinutes() < 1 || limit.compareTo(Duration.ofDays(1)) > 0) {
            throw new ParameterException(
                    spec.commandLine(),
                    "--within must be from 1m to 24h, with a unit, not '%s'".formatted(within));
        }
        return cluster.connection.run(session -> {
            if (!isConfirmed && Session.hasTerminal()) {
                session.requireConfirmation("Stop all VMs and power off all nodes?");
            }
            follow(session, begin(session, limit));
        });
    }

    /** Retries, because the power failure may just have taken down a node. */
    private static Response begin(Session session, Duration limit) throws InterruptedException {
        var start = TimeMark.now();
        while (true) {
            try {
                return session.client()
                        .sendWithoutBody(
                                "POST",
                                PATH
                                        + "?withinSeconds="
                                        + Math.max(
                                                60,
                                                limit.toSeconds() - start.elapsed().toSeconds()));
            } catch (CliException e) {
                if (!RETRYABLE_CODES.contains(e.code()) || start.isOlderThan(RETRY_TIME)) {
                    throw e;
                }
                session.report(
                        start.elapsed(), "the cluster has not accepted the request; retrying");
                Thread.sleep(Duration.ofSeconds(2));
            }
        }
    }

    private static void cancel(Session session) throws InterruptedException {
        var response = session.client().sendWithoutBody("DELETE", PATH);
        session.printSummary(
                response,
                () ->
                        phase(response).equals("NONE")
                                ? "No shutdown is in progress."
                                : "Canceled the shutdown. Its VMs are starting again. A node that is already powering off, or is cut off until the deadline, must be switched on again.");
    }

    private static String phase(Response response) {
        return response.body().path("phase").asString("");
    }

    /**
     * Succeeds whatever happens next, because a UPS script may power off the machine if the command
     * fails.
     */
    private static void follow(Session session, Response accepted) throws InterruptedException {
        var start = TimeMark.now();
        var limit = Duration.ofSeconds(accepted.body().path("withinSeconds").asLong(0));
        session.report(
                "The cluster shuts down within %d s, even if you interrupt this command. To cancel: belay cluster shutdown --cancel"
                        .formatted(limit.toSeconds()));
        var response = accepted;
        var lastProgress = "";
        while (phase(response).equals("STOPPING_VMS") && !start.isOlderThan(limit)) {
            var progress = listRemaining(response);
            if (!progress.isEmpty() && !progress.equals(lastProgress)) {
                session.report(start.elapsed(), "waiting for " + progress);
            }
            lastProgress = progress;
            Thread.sleep(POLL_INTERVAL);
            response =
                    session.client()
                            .tryGet(PATH)
                            .filter(update -> update.status() == 200)
                            .orElse(response);
        }
        var outcome = describeOutcome(response);
        session.printSummary(response, () -> outcome);
    }

    private static String listRemaining(Response response) {
        var vms = response.body().path("remaining");
        return vms.size() > MAX_LISTED_VMS ? vms.size() + " VMs" : TextTable.joinWithCommas(vms);
    }

    private static String describeOutcome(Response response) {
        return switch (phase(response)) {
            case "POWERING_OFF" ->
                    "%s. Powering off: %s."
                            .formatted(
                                    response.body().path("remaining").isEmpty()
                                            ? "All VMs have stopped"
                                            : "Not confirmed as stopped: "
                                                    + listRemaining(response),
                                    TextTable.joinWithCommas(response.body().path("nodes")));
            case "STOPPING_VMS" -> "Lost contact with the cluster. Each node powers off by itself.";
            default -> "The shutdown was canceled.";
        };
    }
}
