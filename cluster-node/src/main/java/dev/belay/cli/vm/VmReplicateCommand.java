package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.Durations;
import dev.belay.decision.Replication;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** Implements {@code belay vm replicate}. */
@Command(
        name = "replicate",
        description = {
            "Keep a standby of a VM at another site, or change how often it is updated.",
            "The VM needs a mirrored disk, and no writable shared or local one. To pair with a site, see belay site."
        })
@SuppressWarnings("NullAway.Init") // picocli sets the fields.
final class VmReplicateCommand extends VmSubcommand {
    @Spec private CommandSpec spec;

    @Parameters(paramLabel = "<vm>", description = "VM name")
    private String vm;

    @Option(names = "--to", paramLabel = "<site>", description = "The site for the standby")
    private Optional<String> site = Optional.empty();

    @Option(
            names = "--every",
            paramLabel = "<duration>",
            description = "How often to update it, from 5s to 7d. Default: 5m")
    private Optional<String> interval = Optional.empty();

    @Option(
            names = "--stop",
            description =
                    "Stop updating it. The other site keeps the standby until it is deleted there")
    private boolean stops;

    @Override
    public Integer call() {
        if (stops == site.isPresent() || (stops && interval.isPresent())) {
            throw new ParameterException(
                    spec.commandLine(), "Specify either --to <site> or --stop.");
        }
        var body = ApiClient.MAPPER.createObjectNode().put("to", site.orElse(""));
        interval.map(text -> Durations.parse(spec, "--every", text).toSeconds())
                .ifPresent(seconds -> {
                    if (seconds < Replication.MIN_INTERVAL_SECONDS
                            || seconds > Replication.MAX_INTERVAL_SECONDS) {
                        throw new ParameterException(
                                spec.commandLine(),
                                "--every must be from 5s to 7d, with a unit such as s, m or h.");
                    }
                    body.put("everySeconds", seconds);
                });
        return run(session -> {
            var path = ApiPaths.replication(vm);
            var response =
                    stops
                            ? session.client().sendWithoutBody("DELETE", path)
                            : session.client().send("PUT", path, ApiClient.Content.json(body));
            session.printSummary(
                    response,
                    () ->
                            (stops
                                            ? "Stopped replicating %1$s. To remove its standby at site %2$s, run this there: belay vm delete %1$s --force"
                                            : "Replicating %s to site %s every %d s. For the standby's progress and age: belay site list")
                                    .formatted(
                                            vm,
                                            response.body().path("site").asString(""),
                                            response.body().path("everySeconds").asInt(0)));
        });
    }
}
