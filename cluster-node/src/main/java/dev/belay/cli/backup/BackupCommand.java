package dev.belay.cli.backup;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay backup}. */
@Command(
        name = "backup",
        description = {
            "Manage backup jobs, their targets and off-site copies.",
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
                                    "repository", "credentials", "protection"));
        });
    }

    @Command(description = "List the backup jobs, with each VM's latest results.")
    int jobs() {
        return connection.run(BackupJobCommand::list);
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
                    ObjectNode row = backup.deepCopy();
                    BackupList.formatForTable(row);
                    rows.add(
                            row.put(
                                    "vm",
                                    entry.path("vm").asText()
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
                                    vm.<ObjectNode>deepCopy()
                                            .put("backup", vm.path("hasBackup").asBoolean())));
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
