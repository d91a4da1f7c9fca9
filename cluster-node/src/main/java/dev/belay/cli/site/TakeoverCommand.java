package dev.belay.cli.site;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.client.VmStatus;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.WaitLimit;
import dev.belay.os.TimeMark;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay site takeover}. */
@Command(
        name = "takeover",
        description = {
            "Run a VM here, from its standby. Its old site then gets the standby, so the same command there fails back.",
            "The source shuts the VM down first, and no write is lost. Ctrl-C only ends the wait."
        })
@SuppressWarnings("NullAway.Init") // picocli sets the fields.
final class TakeoverCommand implements Callable<Integer> {
    private static final long POLL_MILLIS = 250;
    private static final int START_LIMIT_SECONDS = 300;

    @ParentCommand private SiteCommand parent;
    @Spec private CommandSpec spec;

    @Parameters(arity = "0..1", paramLabel = "<vm>", description = "VM name")
    private Optional<String> vm = Optional.empty();

    @Option(
            names = "--all",
            paramLabel = "<site>",
            description = "All of that site's VMs with a standby here, in their start order")
    private Optional<String> site = Optional.empty();

    @Option(
            names = "--source-is-off",
            description =
                    "Confirm that all servers of the source are powered off. Writes after the newest point are lost. If the source is only cut off, the VM runs twice")
    private boolean isSourceOff;

    @Option(names = "--cancel", description = "Cancel the VM's takeover, at either site")
    private boolean cancels;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask for confirmation")
    private boolean isConfirmed;

    @Override
    public Integer call() {
        if (vm.isPresent() == site.isPresent()) {
            throw new ParameterException(
                    spec.commandLine(), "Specify either a VM or --all <site>.");
        }
        if (cancels && (site.isPresent() || isSourceOff)) {
            throw new ParameterException(
                    spec.commandLine(), "--cancel takes only the name of a VM.");
        }
        return parent.connection.run(session -> {
            var path =
                    vm.map(ApiPaths::replication).orElseGet(() -> ApiPaths.site(site.orElseThrow()))
                            + "/takeover";
            if (cancels) {
                session.printSummary(
                        session.client().sendWithoutBody("DELETE", path),
                        () ->
                                "Canceled the takeover of %s. If its source had already handed it over, it stays stopped until the next takeover."
                                        .formatted(vm.orElseThrow()));
                return;
            }
            path += "?sourceIsOff=" + isSourceOff;
            confirm(
                    session,
                    session.client().sendWithoutBody("POST", path + "&dryRun=true").body());
            var begun = session.client().sendWithoutBody("POST", path);
            follow(session, begun.body().path("vms").findValuesAsString("name"));
            if (session.isJsonOutput()) {
                session.println(session.client().get("/replications").text());
            }
        });
    }

    private void confirm(Session session, JsonNode preview) {
        session.reportWarnings(preview);
        var source = preview.at("/vms/0/site").asString("");
        if (isSourceOff) {
            for (var each : preview.path("vms")) {
                session.report(
                        "%s goes back to %s, which is %s ago. It loses all later writes."
                                .formatted(
                                        each.path("name").asString(""),
                                        each.path("pointAt")
                                                .asString("")
                                                .replaceFirst("\\.\\d+", ""),
                                        SiteTables.duration(each.path("ageSeconds").asLong(0))));
            }
            session.report(
                    "WARNING: If site %s is only cut off, each VM runs twice (split brain)."
                            .formatted(source));
            if (!isConfirmed) {
                session.requireConfirmation(
                        "Are all servers of site %s powered off?".formatted(source));
            }
        } else if (!isConfirmed && Session.hasTerminal()) {
            session.requireConfirmation(
                    "Shut down %s at site %s, and start here?"
                            .formatted(
                                    String.join(
                                            ", ", preview.path("vms").findValuesAsString("name")),
                                    source));
        }
    }

    private static void follow(Session session, List<String> names) throws InterruptedException {
        var startedAt = TimeMark.now();
        var limit = new WaitLimit(null, START_LIMIT_SECONDS);
        var open = new LinkedHashSet<>(names);
        var reported = new HashMap<String, String>();
        var failures = new ArrayList<String>();
        while (!open.isEmpty()) {
            boolean isTakingOver = false;
            var views = session.client().get("/replications").body();
            for (var name : List.copyOf(open)) {
                var view =
                        views.valueStream()
                                .filter(each -> each.path("name").asString("").equals(name))
                                .findFirst()
                                .orElseThrow(() ->
                                        new CliException(
                                                "VM '%s' was renamed or deleted.".formatted(name),
                                                "See: belay site list"));
                var line = SiteTables.stateOf(view);
                if (SiteTables.isOwned(view)) {
                    var body = session.client().get(ApiPaths.vm(name)).body();
                    var status = VmStatus.of(body);
                    line = status.explanation();
                    boolean runs = VmStatus.RUNNING_STATES.contains(status.state());
                    if (runs || !body.path("desired").asString("").equals("RUNNING")) {
                        open.remove(name);
                        line =
                                "taken over. "
                                        + (runs
                                                ? "It runs on %s.".formatted(status.primary())
                                                : line);
                    }
                } else if (view.path("role").asString("").equals("TAKING_OVER")) {
                    isTakingOver = true;
                } else {
                    open.remove(name);
                    failures.add(name);
                    line = "not taken over: " + view.path("takeoverFailure").asString("");
                }
                if (!line.equals(reported.put(name, line))) {
                    session.report(startedAt.elapsed(), name + ": " + line);
                }
            }
            if (limit.isExceeded(startedAt.elapsed(), isTakingOver)) {
                throw new CliException(
                        "These VMs belong to this site, but do not run yet: %s."
                                .formatted(String.join(", ", open)),
                        "Belay keeps trying. See: belay status");
            }
            Thread.sleep(open.isEmpty() ? 0 : POLL_MILLIS);
        }
        if (!failures.isEmpty()) {
            throw new CliException(
                    "Could not take over %s.".formatted(String.join(", ", failures)),
                    "See: belay site list");
        }
    }
}
