package dev.belay.cli.apply;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.AddedDevices;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.vm.CapacityOverride;
import dev.belay.input.PlainText;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Implements {@code belay apply}. */
@Command(
        name = "apply",
        description = {
            "Create or change VMs, backup jobs, backup targets and replications so that they match files, and print the differences.",
            "All files are checked first; one error changes nothing. No VM is restarted: hardware changes that it cannot take while it runs are pending until its next start."
        },
        footer = {
            "",
            "A file has VM specifications as for belay vm create, or objects with a kind:",
            "  kind: backup-target",
            "  name: nas",
            "  directory: /backup",
            "  ---",
            "  kind: backup-job",
            "  name: nightly",
            "  target: nas",
            "  ---",
            "  kind: replication",
            "  name: web",
            "  to: berlin",
            "  everySeconds: 300"
        })
public final class ApplyCommand extends ApiCommand implements Callable<Integer> {
    private static final int PROGRESS_STEP = 25;

    @Option(
            names = {"-f", "--file"},
            required = true,
            paramLabel = "<path>",
            description =
                    "A file, or a directory with .yaml, .yml and .json files at any depth. Repeatable")
    private List<Path> paths = new ArrayList<>();

    @Option(names = "--dry-run", description = "Print the differences, and change nothing")
    private boolean dryRun;

    @Option(names = "--no-start", description = "Do not start new VMs")
    private boolean noStart;

    @Option(
            names = "--prune",
            description =
                    "Delete the backup jobs and stopped VMs that no file defines. Their disks and backups are kept")
    private boolean prune;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask before deleting")
    private boolean isConfirmed;

    @Mixin private final CapacityOverride override = new CapacityOverride();

    public ApplyCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return connection.run(session -> {
            var steps = plan(session);
            var work = steps.stream().filter(step -> step.action() != Step.Action.KEEP).toList();
            if (session.isJsonOutput()) {
                session.println(
                        ApiClient.MAPPER
                                .createArrayNode()
                                .addAll(steps.stream().map(Step::toJson).toList())
                                .toString());
            } else {
                work.forEach(step -> step.lines().forEach(session::println));
            }
            session.out().flush();
            long deletions = count(steps, Step.Action.DELETE);
            if (!dryRun) {
                if (deletions > 0 && !isConfirmed) {
                    session.requireConfirmation(
                            "Delete the VMs and backup jobs that are listed above?");
                }
                run(session, work);
            }
            session.report(
                    (dryRun
                                    ? "Dry run: %d to create, %d to change, %d to delete, %d unchanged."
                                    : "%d created, %d changed, %d deleted, %d unchanged.")
                            .formatted(
                                    count(steps, Step.Action.CREATE),
                                    count(steps, Step.Action.CHANGE),
                                    deletions,
                                    count(steps, Step.Action.KEEP)));
        });
    }

    private VmOptions vmOptions() {
        return new VmOptions(!noStart, override);
    }

    private List<Step> plan(Session session) throws InterruptedException {
        var files = DefinitionFiles.read(paths);
        requireNoErrors(session, files.errors());
        var definitions = files.definitions();
        if (definitions.isEmpty()) {
            throw new CliException(
                    "Found no VM, backup job or target. Nothing was changed.",
                    "File names must end in .yaml, .yml or .json.");
        }
        var planner = new Planner(session.client(), definitions, vmOptions());
        var checked = new AtomicInteger();
        var steps =
                new ArrayList<>(
                        planner.plan(() ->
                                reportProgress(
                                        session,
                                        "Checked",
                                        checked.incrementAndGet(),
                                        definitions.size())));
        if (prune) {
            steps.addAll(planner.planDeletions());
        }
        var ordered = planner.orderTogether(steps);
        requireNoErrors(session, planner.errors());
        planner.warnings().forEach(warning -> session.report("WARNING: " + warning));
        return ordered;
    }

    private static void requireNoErrors(Session session, List<String> errors) {
        errors.stream().map(PlainText::maskControlCharacters).forEach(session::report);
        if (!errors.isEmpty()) {
            throw new CliException(
                    "Found %d %s. Nothing was changed."
                            .formatted(errors.size(), errors.size() == 1 ? "error" : "errors"),
                    "");
        }
    }

    private void run(Session session, List<Step> steps) throws InterruptedException {
        for (int done = 0; done < steps.size(); done++) {
            var step = steps.get(done);
            try {
                var response = step.run(session.client(), vmOptions());
                if (step.action() == Step.Action.CREATE) {
                    response.body()
                            .path("warnings")
                            .forEach(warning ->
                                    session.report(
                                            "WARNING: %s: %s"
                                                    .formatted(step.name(), warning.asString(""))));
                } else if (step.action() == Step.Action.CHANGE
                        && step.kind() == Definition.Kind.VM) {
                    var _ = AddedDevices.await(session, response);
                }
            } catch (CliException e) {
                throw new CliException(
                        "Cannot %s %s %s: %s"
                                .formatted(
                                        step.verb(),
                                        step.kind().label,
                                        step.name(),
                                        String.valueOf(e.getMessage())
                                                .replace(" Nothing was changed.", "")),
                        "%d of the %d steps above are done. Run the command again to compare and continue."
                                .formatted(done, steps.size()));
            }
            reportProgress(session, "Applied", done + 1, steps.size());
        }
    }

    private static void reportProgress(Session session, String verb, int done, int total) {
        if (done % PROGRESS_STEP == 0 && done < total) {
            session.report("%s %d of %d.".formatted(verb, done, total));
        }
    }

    private static long count(List<Step> steps, Step.Action action) {
        return steps.stream().filter(step -> step.action() == action).count();
    }
}
