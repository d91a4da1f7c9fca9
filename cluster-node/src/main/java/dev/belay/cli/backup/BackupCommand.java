package dev.belay.cli.backup;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay backup}. */
@Command(
        name = "backup",
        description = {
            "Manage backup jobs, their targets, off-site copies and restore tests.",
            "For a single backup or a restore, see belay vm backup and belay vm restore."
        },
        subcommands = {BackupTargetCommand.class, BackupJobCommand.class, OffsiteCommand.class})
public final class BackupCommand extends ApiCommand {
    public BackupCommand(Environment environment) {
        super(environment);
    }

    @Command(description = "List the backup targets.")
    int targets() {
        return connection.run(session -> {
            var response = session.client().get("/backup-targets");
            session.print(
                    response,
                    () ->
                            printTable(
                                    session,
                                    response.body(),
                                    "There are no targets. To add one: belay backup target set <name> <directory>",
                                    "name",
                                    "directory",
                                    "repository",
                                    "credentials",
                                    "protection"));
        });
    }

    @Command(description = "List the backup jobs, with each VM's latest results.")
    int jobs() {
        return connection.run(BackupJobCommand::list);
    }

    @Command(
            description = {
                "Verify a VM's backup, boot it without a network, and wait for its health check or guest agent.",
                "The VM keeps running, and the backup is not changed. Exits with status 1 unless the test passes."
            })
    int test(
            @Parameters(paramLabel = "<vm>", description = "VM name") String vm,
            @Option(
                            names = "--from",
                            paramLabel = "<backup>",
                            description = "A backup or snapshot. Default: the newest backup")
                    Optional<String> backup) {
        return connection.run(session -> {
            var path =
                    ApiPaths.vm(vm)
                            + "/restore-tests"
                            + backup.map(name -> "?from=" + ApiPaths.encode(name)).orElse("");
            var last = session.runTest(path);
            session.println(
                    session.isJsonOutput()
                            ? last.toJson()
                            : "%s passed its restore test. %s."
                                    .formatted(
                                            last.result().path("backup").asString(""),
                                            last.result().path("detail").asString("")));
        });
    }

    @Command(description = "List a VM's latest restore tests, newest first.")
    int tests(@Parameters(paramLabel = "<vm>", description = "VM name") String vm) {
        return connection.run(session -> {
            var response = session.client().get(ApiPaths.vm(vm) + "/restore-tests");
            var rows = ApiClient.MAPPER.createArrayNode();
            response.body()
                    .forEach(test ->
                            rows.add(
                                    test.asObject()
                                            .deepCopy()
                                            .put(
                                                    "at",
                                                    test.path("at")
                                                            .asString("")
                                                            .replaceFirst("\\.\\d+", ""))
                                            .put("outcome", describeOutcome(test))));
            session.print(
                    response,
                    () ->
                            printTable(
                                    session,
                                    rows,
                                    "No backup was tested yet. To test one: belay backup test "
                                            + vm,
                                    "at",
                                    "backup",
                                    "outcome",
                                    "detail"));
        });
    }

    static String describeOutcome(JsonNode test) {
        return test.path("outcome").asString("").toLowerCase(Locale.ROOT).replace('_', ' ');
    }

    @Command(description = "List the backups of all VMs, including deleted ones.")
    int catalog(
            @Parameters(
                            arity = "0..1",
                            paramLabel = "<target>",
                            defaultValue = "",
                            description = "Only this target")
                    String target) {
        return connection.run(session -> {
            var response =
                    session.client()
                            .get(
                                    "/backups/catalog"
                                            + (target.isEmpty()
                                                    ? ""
                                                    : "?target=" + ApiPaths.encode(target)));
            var rows = ApiClient.MAPPER.createArrayNode();
            for (var entry : response.body()) {
                for (var backup : entry.path("backups")) {
                    ObjectNode row = backup.asObject().deepCopy();
                    BackupList.formatForTable(row);
                    rows.add(
                            row.put(
                                    "vm",
                                    entry.path("vm").asString("")
                                            + (entry.hasNonNull("deleted") ? " (deleted)" : "")));
                }
            }
            session.print(
                    response,
                    () ->
                            printTable(
                                    session,
                                    rows,
                                    "There are no backups on servers that are up.",
                                    "vm",
                                    "created",
                                    "series",
                                    "type",
                                    "sizeMiB",
                                    "folder",
                                    "problem"));
        });
    }

    @Command(description = "List the VMs that have no backup, or that no job or schedule includes.")
    int missing() {
        return connection.run(session -> {
            var response = session.client().get("/backups/missing");
            var rows = ApiClient.MAPPER.createArrayNode();
            response.body()
                    .forEach(vm ->
                            rows.add(
                                    vm.asObject()
                                            .deepCopy()
                                            .put("backup", vm.path("hasBackup").asBoolean(false))));
            session.print(
                    response,
                    () ->
                            printTable(
                                    session,
                                    rows,
                                    "Every VM has a backup, and a job or schedule.",
                                    "vm",
                                    "backup",
                                    "scheduled",
                                    "reason"));
        });
    }

    static void printTable(Session session, JsonNode rows, String textIfEmpty, String... columns) {
        if (rows.isEmpty()) {
            session.println(textIfEmpty);
        } else {
            TextTable.print(session.out(), rows, columns);
        }
    }

    @Command(description = "Resume the jobs and schedules that belay cluster recover has paused.")
    int resume(
            @Option(
                            names = "--force",
                            description =
                                    "Resume although some backups may be newer than the disks")
                    boolean force) {
        return connection.run(session ->
                session.printSummary(
                        session.client().sendWithoutBody("POST", "/backups/resume?force=" + force),
                        () -> "Backups are running."));
    }
}
