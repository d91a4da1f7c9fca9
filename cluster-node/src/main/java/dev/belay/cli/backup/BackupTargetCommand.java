package dev.belay.cli.backup;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** Implements {@code belay backup target}. */
@Command(name = "target", description = "Add, change or remove a place to which backup jobs write.")
@SuppressWarnings("NullAway.Init") // picocli sets the parent.
final class BackupTargetCommand {
    @ParentCommand private BackupCommand parent;

    @Command(aliases = "add", description = "Add a target, or replace all its settings.")
    int set(
            @Parameters(index = "0", paramLabel = "<name>", description = "Target name")
                    String name,
            @Parameters(
                            index = "1",
                            paramLabel = "<directory>",
                            description = "Directory on the servers, such as an NFS mount")
                    String directory,
            @Option(
                            names = "--repository",
                            paramLabel = "<location>",
                            description =
                                    "Also copy each backup to this restic repository, such as s3:https://s3.example.com/bucket")
                    Optional<String> repository,
            @Option(
                            names = "--credentials",
                            paramLabel = "<file>",
                            description =
                                    "File on every server with RESTIC_PASSWORD=... and the storage's keys")
                    Optional<String> credentials,
            @Option(
                            names = "--append-only",
                            description =
                                    "The repository refuses deletions. Belay removes no off-site copies, and checks after each upload that it cannot")
                    boolean isAppendOnly) {
        var body = ApiClient.MAPPER.createObjectNode().put("directory", directory);
        repository.ifPresent(location -> body.put("repository", location));
        credentials.ifPresent(file -> body.put("credentials", file));
        if (isAppendOnly) {
            body.put("appendOnly", true);
        }
        return parent.connection.run(session -> {
            var response = session.client().send("PUT", path(name), ApiClient.Content.json(body));
            session.printSummary(
                    response,
                    () ->
                            "Saved the target %1$s, %2$s. To add a job: belay backup job set <name> --target %1$s --all"
                                    .formatted(
                                            name,
                                            repository
                                                    .map("with an off-site copy in %s"::formatted)
                                                    .orElse("without an off-site copy")));
            response.body().forEach(session::reportWarnings);
            credentials.ifPresent(file ->
                    session.report(
                            "Keep a copy of %s outside this cluster. Without its password, nobody can restore the off-site copies."
                                    .formatted(file)));
        });
    }

    @Command(
            aliases = "rm",
            description = "Remove a target that no job uses. Its backups are kept.")
    int remove(@Parameters(paramLabel = "<name>", description = "Target name") String name) {
        return parent.connection.run(session ->
                session.printSummary(
                        session.client().sendWithoutBody("DELETE", path(name)),
                        () -> "Removed the target %s. Its backups are kept.".formatted(name)));
    }

    @Command(aliases = "ls", hidden = true)
    int list() {
        return parent.targets();
    }

    private static String path(String name) {
        return "/backup-targets/" + ApiPaths.encode(name);
    }
}
