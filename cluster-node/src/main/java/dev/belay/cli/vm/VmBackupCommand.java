package dev.belay.cli.vm;

import dev.belay.cli.backup.BackupVerifier;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ConnectionOptions;
import dev.belay.cli.common.Session;
import java.io.IOException;
import java.nio.file.Path;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay vm backup}, which takes, schedules and verifies backups. */
@Command(
        name = "backup",
        customSynopsis = {
            "belay vm backup <name>|--all [--to <directory>] [options]",
            "       belay vm backup verify <directory>"
        },
        description = {
            "Back up a running or stopped VM's disks, schedule daily backups, or verify backups.",
            "A running VM keeps running. Ctrl-C cancels the backup and leaves nothing behind.",
            "'verify' checks one backup, or all backups in a directory, against their checksums. It works without a cluster, and marks damaged files, so that no later backup builds on them. Exit codes: 0 intact, 1 damaged, 3 not verified (no checksums, or permission denied)."
        })
final class VmBackupCommand extends VmSubcommand {
    private static final int EXIT_NOT_VERIFIED = 3;

    @Parameters(index = "0", arity = "0..1", paramLabel = "<name>", description = "VM name")
    private String name = "";

    @Option(names = "--all", description = "Back up all VMs, one after another")
    private boolean allVms;

    // "verify" is parsed as the first argument rather than as a subcommand, because it is also a
    // valid VM name.
    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "<directory>",
            description = "After 'verify': a backup, or a directory of backups")
    private Optional<Path> directoryToVerify = Optional.empty();

    @Option(
            names = "--series",
            paramLabel = "<name>",
            description =
                    "Backup series. --keep counts each series separately, so use one per script. Default: manual")
    private Optional<String> series = Optional.empty();

    @Option(
            names = "--accept-mount",
            description =
                    "Proceed even if the directory is on different storage than at the last backup")
    private boolean acceptChangedMount;

    @Option(
            names = "--full",
            description =
                    "Save all data and begin a new chain of incremental backups. Default: save only what changed since the previous backup")
    private boolean full;

    @Option(
            names = "--to",
            paramLabel = "<directory>",
            description =
                    "Target directory, such as an NFS mount. It must exist on the VM's servers. Each backup gets a subdirectory. Default: that of the VM's schedule or job")
    private String targetDir = "";

    @Option(
            names = "--keep",
            paramLabel = "<number>",
            description =
                    "Keep this many backups of the series; older ones are removed once a newer backup is known to be intact. Default: keep all")
    private Optional<Integer> keepCount = Optional.empty();

    @Option(
            names = "--every",
            paramLabel = "day|never",
            description =
                    "day: back up now and then daily, and alert on failed or missed backups. never: remove the schedule")
    private String frequency = "";

    @Option(
            names = "--at",
            paramLabel = "<time>",
            description = "With --every day: local time of day. Default: 03:00")
    private Optional<String> timeOfDay = Optional.empty();

    @Spec private CommandSpec commandSpec;

    @Override
    public Integer call() {
        findUsageError()
                .ifPresent(error -> {
                    throw new ParameterException(commandSpec.commandLine(), error);
                });
        if (directoryToVerify.isPresent()) {
            return verify(directoryToVerify.get());
        }
        return switch (frequency) {
            case "day" -> run(this::setSchedule);
            case "never" -> run(this::removeSchedule);
            default -> run(allVms ? this::backUpAll : session -> backUpNow(session, name));
        };
    }

    private int verify(Path directory) {
        var exitCode = new AtomicInteger(ConnectionOptions.EXIT_FAILURE);
        run(session ->
                exitCode.set(
                        switch (new BackupVerifier(session.err())
                                .verifyAndReport(directory, session)) {
                            case INTACT -> 0;
                            case UNVERIFIABLE -> EXIT_NOT_VERIFIED;
                            case DAMAGED -> ConnectionOptions.EXIT_FAILURE;
                        }));
        return exitCode.get();
    }

    private Optional<String> findUsageError() {
        if (allVms != name.isEmpty() || (allVms && !frequency.isEmpty())) {
            return Optional.of(
                    "Specify either a VM name or --all. To schedule backups of all VMs: belay backup job set");
        }
        boolean isVerify = name.equals("verify") && targetDir.isEmpty() && frequency.isEmpty();
        if (isVerify || directoryToVerify.isPresent()) {
            return Optional.of("Specify either '<name> --to <directory>' or 'verify <directory>'")
                    .filter(_ -> !isVerify || directoryToVerify.isEmpty());
        }
        if (!frequency.isEmpty() && (series.isPresent() || acceptChangedMount)) {
            return Optional.of(
                    "--series and --accept-mount apply to a single backup and cannot be used with --every");
        }
        if (!frequency.isEmpty() && full) {
            return Optional.of("--full applies to a single backup and cannot be used with --every");
        }
        if (frequency.equals("never")) {
            return Optional.of("--to, --keep and --at cannot be used with --every never")
                    .filter(_ ->
                            !targetDir.isEmpty() || keepCount.isPresent() || timeOfDay.isPresent());
        }
        if (!frequency.isEmpty() && !frequency.equals("day")) {
            return Optional.of("--every must be day or never, not '%s'".formatted(frequency));
        }
        if (targetDir.isEmpty() && !frequency.isEmpty()) {
            return Optional.of("A target directory is required, such as --to /backup");
        }
        return timeOfDay.filter(_ -> frequency.isEmpty()).map(_ -> "--at requires --every day");
    }

    private void setSchedule(Session session) throws InterruptedException {
        var body = ApiClient.MAPPER.createObjectNode();
        body.put("to", targetDir).put("zone", ZoneId.systemDefault().getId());
        keepCount.ifPresent(count -> body.put("keep", count));
        timeOfDay.ifPresent(time -> body.put("at", time));
        var response = session.client().send("PUT", schedulePath(), Content.json(body));
        var schedules =
                response.body()
                        .valueStream()
                        .filter(schedule -> schedule.path("vm").asString("").equals(name));
        session.print(
                response, () -> schedules.map(this::describeSchedule).forEach(session::println));
    }

    private String describeSchedule(JsonNode schedule) {
        return "%s will be backed up to %s daily at %s (%s)%s. %s. To check the status: belay vm backups"
                .formatted(
                        name,
                        targetDir,
                        schedule.path("at").asString(""),
                        schedule.path("zone").asString(""),
                        schedule.hasNonNull("saved") || schedule.hasNonNull("failed")
                                ? ""
                                : ", and the first backup starts now",
                        keepCount
                                .map("Scheduled backups to keep: %d"::formatted)
                                .orElse("All backups are kept because --keep was not given"));
    }

    private void removeSchedule(Session session) throws InterruptedException {
        session.printSummary(
                session.client().sendWithoutBody("DELETE", schedulePath()),
                () ->
                        "Scheduled backups of %s are off. Existing backups are kept."
                                .formatted(name));
    }

    private String schedulePath() {
        return ApiPaths.vm(name) + "/backup/plan";
    }

    private void backUpAll(Session session) throws IOException, InterruptedException {
        var names =
                session.client()
                        .get("/vms")
                        .body()
                        .valueStream()
                        .map(vm -> vm.path("name").asString(""))
                        .toList();
        var failed = new ArrayList<String>();
        for (var vm : names) {
            try {
                backUpNow(session, vm);
            } catch (CliException e) {
                session.report(vm + ": " + e.getMessage());
                failed.add(vm);
            }
        }
        if (!failed.isEmpty()) {
            throw new CliException(
                    "%d of %d VMs were not backed up: %s."
                            .formatted(failed.size(), names.size(), String.join(", ", failed)),
                    "");
        }
    }

    private void backUpNow(Session session, String name) throws IOException, InterruptedException {
        var query =
                (targetDir.isEmpty() ? "" : "&to=" + ApiPaths.encode(targetDir))
                        + keepCount.map(count -> "&keep=" + count).orElse("")
                        + series.map(seriesName -> "&series=" + ApiPaths.encode(seriesName))
                                .orElse("")
                        + (acceptChangedMount ? "&acceptMount=true" : "")
                        + (full ? "&full=true" : "");
        var path = ApiPaths.vm(name) + "/backup" + query.replaceFirst("^&", "?");
        var warningPrefix = "WARNING: Backup of %s: ".formatted(name);
        var failurePrefix = "The backup failed and left no files behind: ";
        var result =
                session.followProgress("POST", path, name, warningPrefix, failurePrefix)
                        .orElseThrow(() ->
                                new CliException(
                                        "Lost the connection to the server that was running the backup. If an incomplete directory remains, a later backup will remove it.",
                                        "Try again. The backup can also be taken from the VM's mirror."));
        var out = session.out();
        if (session.isJsonOutput()) {
            out.println(result.toJson());
            return;
        }
        out.println(
                "%s backed up to %s on server %s."
                        .formatted(name, result.backupDirectory(), result.server()));
        out.flush();
        // Report removals on stderr, because scripts read the new backup's name from stdout.
        result.removedBackups()
                .forEach(removed -> session.report("Removed the older backup " + removed));
    }
}
