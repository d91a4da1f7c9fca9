package dev.belay.cli.backup;

import dev.belay.backup.OffsiteCatalog;
import dev.belay.backup.OffsiteDownload;
import dev.belay.backup.Restic;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.model.OffsiteRepository;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** Implements {@code belay backup offsite}, which runs restic on this machine. */
@Command(
        name = "offsite",
        description =
                "Create an off-site repository, or list and fetch its copies. Needs restic, but no cluster.")
@SuppressWarnings("NullAway.Init") // picocli sets the parent.
final class OffsiteCommand {
    private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(10);

    @ParentCommand private BackupCommand parent;

    private final TimeMark startedAt = TimeMark.now();
    private TimeMark reportedAt = startedAt;
    private String activity = "connecting";

    static final class RepositoryOptions {
        @Option(
                names = "--repository",
                required = true,
                paramLabel = "<location>",
                description = "The restic repository, such as s3:https://s3.example.com/bucket")
        private String location = "";

        @Option(
                names = "--credentials",
                required = true,
                paramLabel = "<file>",
                description = "File with RESTIC_PASSWORD=... and the storage's keys")
        private String credentials = "";
    }

    private interface Action {
        void run(Session session, Restic restic) throws IOException;
    }

    @Command(description = "Create a repository unless it exists, and check the credentials.")
    int init(@Mixin RepositoryOptions options) {
        return run(
                options,
                (session, restic) -> {
                    restic.create();
                    restic.connect();
                    session.report(
                            "The repository is ready. To use it: belay backup target set --help");
                });
    }

    @Command(
            aliases = "ls",
            description = "List the backups in a repository, VM by VM and oldest first.")
    int list(@Mixin RepositoryOptions options) {
        return run(
                options,
                (session, restic) -> {
                    restic.connect();
                    var rows = ApiClient.MAPPER.createArrayNode();
                    var catalog = new OffsiteCatalog(restic.snapshots());
                    catalog.copies()
                            .forEach(snapshot ->
                                    rows.addObject()
                                            .put("vm", snapshot.vm())
                                            .put("backup", snapshot.backup())
                                            .put("doubtful", snapshot.isDoubtful())
                                            .put(
                                                    "vmId",
                                                    OffsiteCatalog.shorten(
                                                            catalog.vmIdOf(snapshot)))
                                            .put(
                                                    "cluster",
                                                    snapshot.cluster()
                                                            .map(OffsiteCatalog::shorten)
                                                            .orElse(null))
                                            .put("id", OffsiteCatalog.shorten(snapshot.id()))
                                            .put(
                                                    "copied",
                                                    snapshot.copiedAt()
                                                            .truncatedTo(ChronoUnit.SECONDS)
                                                            .toString()));
                    if (session.isJsonOutput()) {
                        session.println(rows.toString());
                    } else {
                        BackupCommand.printTable(
                                session,
                                rows,
                                "The repository has no backups.",
                                "vm",
                                "backup",
                                "copied",
                                "doubtful",
                                "vmId",
                                "cluster",
                                "id");
                    }
                });
    }

    @Command(
            description =
                    "Download and verify a backup and those that it depends on. Then use belay vm restore.")
    int fetch(
            @Parameters(
                            paramLabel = "<name>",
                            description =
                                    "The name or ID of a backup, or of a VM for its newest backup")
                    String name,
            @Option(
                            names = "--to",
                            required = true,
                            paramLabel = "<directory>",
                            description =
                                    "Existing directory that a server can read. In a job's target, retention may remove the backup again")
                    Path target,
            @Mixin RepositoryOptions options) {
        return run(
                options,
                (session, restic) -> {
                    if (!Files.isDirectory(target) || !Files.isWritable(target)) {
                        throw new CliException(
                                target + " is not a writable directory.",
                                "Create it, or use sudo.");
                    }
                    restic.connect();
                    var snapshot = requireSingleMatch(new OffsiteCatalog(restic.snapshots()), name);
                    activity = "downloading " + snapshot.backup();
                    session.report(startedAt.elapsed(), activity);
                    var backup =
                            new OffsiteDownload(
                                            restic, snapshot, target.toAbsolutePath().normalize())
                                    .run(new BackupVerifier(session.err())::verify)
                                    .path()
                                    .toString();
                    session.println(
                            session.isJsonOutput()
                                    ? ApiClient.MAPPER
                                            .createObjectNode()
                                            .put("folder", backup)
                                            .toString()
                                    : "Fetched and verified. To restore it: belay vm restore "
                                            + Tool.shellQuote(backup));
                });
    }

    static Restic.Snapshot requireSingleMatch(OffsiteCatalog catalog, String name) {
        var matches = catalog.find(name);
        if (matches.isEmpty()) {
            throw new CliException(
                    "The repository has no VM or backup '%s'.".formatted(name),
                    "List them: belay backup offsite list");
        }
        if (matches.size() > 1) {
            throw new CliException(
                    "'%s' matches %d different VMs. Nothing was fetched."
                            .formatted(name, matches.size()),
                    matches.stream()
                            .map(copy ->
                                    "%s for %s (VM %s, cluster %s)"
                                            .formatted(
                                                    OffsiteCatalog.shorten(copy.id()),
                                                    copy.backup(),
                                                    OffsiteCatalog.shorten(catalog.vmIdOf(copy)),
                                                    copy.cluster()
                                                            .map(OffsiteCatalog::shorten)
                                                            .orElse("unknown")))
                            .collect(Collectors.joining("; ", "Fetch one by its ID: ", ".")));
        }
        return matches.getFirst();
    }

    private int run(RepositoryOptions options, Action action) {
        return parent.connection.run(session -> {
            try {
                var location =
                        options.location.contains(":")
                                ? options.location
                                : Path.of(options.location).toAbsolutePath().toString();
                var restic =
                        new Restic(
                                new OffsiteRepository(location, options.credentials),
                                () -> reportActivity(session));

                action.run(session, restic);
                session.out().flush();
            } catch (IOException e) {
                throw new CliException(String.valueOf(e.getMessage()), "");
            }
        });
    }

    private void reportActivity(Session session) {
        if (reportedAt.isOlderThan(PROGRESS_INTERVAL)) {
            reportedAt = TimeMark.now();
            session.report(startedAt.elapsed(), "still " + activity);
        }
    }
}
