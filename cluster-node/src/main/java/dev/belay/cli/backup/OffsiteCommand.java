package dev.belay.cli.backup;

import dev.belay.backup.CopySize;
import dev.belay.backup.DeletionCheck;
import dev.belay.backup.OffsiteCatalog;
import dev.belay.backup.OffsiteDownload;
import dev.belay.backup.Restic;
import dev.belay.backup.Vault;
import dev.belay.backup.VaultRetention;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Session;
import dev.belay.model.OffsiteRepository;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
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
                "Create, check or prune an off-site repository, or list and fetch its copies. Needs restic, but no cluster.")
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
                description =
                        "The restic repository, such as s3:https://s3.example.com/bucket, or its directory on the machine that stores it")
        private String location = "";

        @Option(
                names = "--credentials",
                required = true,
                paramLabel = "<file>",
                description = "File with RESTIC_PASSWORD=... and the storage's keys")
        private String credentials = "";

        Vault vault(Restic restic, String purpose) {
            if (location.contains(":")) {
                throw new CliException(
                        purpose + " needs the times at which the copies arrived.",
                        "Run it on the machine that stores the repository, with its directory as --repository.");
            }
            return new Vault(restic, Path.of(location));
        }
    }

    static final class ArrivalOption {
        @Option(
                names = "--before",
                paramLabel = "<time>",
                converter = Durations.PastTimeConverter.class,
                description =
                        "Only copies that arrived before this date or time, such as 2027-01-04 or 2027-01-04T18:00. Run it on the machine that stores the repository")
        private Optional<Instant> before = Optional.empty();

        /** Only the arrival time cannot be forged. */
        OffsiteCatalog catalog(RepositoryOptions options, Restic restic) throws IOException {

            restic.connect();
            return new OffsiteCatalog(
                    before.isEmpty()
                            ? restic.snapshots()
                            : options.vault(restic, "--before").copies().stream()
                                    .filter(copy -> copy.arrivedAt().isBefore(before.get()))
                                    .map(VaultRetention.Copy::snapshot)
                                    .toList());
        }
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
    int list(@Mixin RepositoryOptions options, @Mixin ArrivalOption arrival) {
        return run(
                options,
                (session, restic) -> {
                    var rows = ApiClient.MAPPER.createArrayNode();
                    var catalog = arrival.catalog(options, restic);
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
                                            .put("id", catalog.displayId(snapshot))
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
            @Mixin RepositoryOptions options,
            @Mixin ArrivalOption arrival) {
        return run(
                options,
                (session, restic) -> {
                    if (!Files.isDirectory(target) || !Files.isWritable(target)) {
                        throw new CliException(
                                target + " is not a writable directory.",
                                "Create it, or use sudo.");
                    }
                    var catalog = arrival.catalog(options, restic);
                    if (arrival.before.isPresent() && catalog.find(name).isEmpty()) {
                        throw new CliException(
                                "No copy of '%s' arrived before that time.".formatted(name),
                                "To see the later ones, list them without --before.");
                    }
                    var snapshot =
                            skipIncomplete(
                                    session,
                                    restic,
                                    catalog,
                                    requireSingleMatch(catalog, name),
                                    name);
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

    @Command(
            description =
                    "Check that the repository refuses deletions, by trying one on a snapshot without data. Exits with status 1 if it does not.")
    int check(@Mixin RepositoryOptions options) {
        return run(
                options,
                (session, restic) -> {
                    restic.connect();
                    activity = "trying to delete a snapshot";
                    boolean isProtected = DeletionCheck.isRefused(restic);
                    if (session.isJsonOutput()) {
                        session.println(
                                ApiClient.MAPPER
                                        .createObjectNode()
                                        .put("protected", isProtected)
                                        .toString());
                        session.out().flush();
                    } else if (isProtected) {
                        session.println(
                                "Protected: the repository refused a deletion with these credentials.");
                    }
                    if (!isProtected) {
                        throw new CliException(
                                "Not protected: these credentials can delete the copies.",
                                "Use an append-only repository. See docs/vault.md");
                    }
                });
    }

    @Command(
            description = {
                "Remove old copies from an append-only repository, after reading all its data.",
                "Run it on the machine that stores the repository, while the repository's server is stopped."
            })
    int prune(@Mixin RepositoryOptions options, @Mixin PruneOptions pruning) {
        return run(
                options,
                (session, restic) -> {
                    var vault = options.vault(restic, "Pruning");
                    var retention = pruning.retention();
                    restic.connect();
                    pruning.print(
                            session,
                            pruning.isDryRun()
                                    ? vault.findExpired(retention, Instant.now())
                                    : vault.prune(
                                            retention,
                                            pruning.clearsLocks(),
                                            step -> {
                                                activity = step;
                                                session.report(startedAt.elapsed(), step);
                                            }));
                });
    }

    /** An append-only repository also keeps the uploads that failed. */
    private static Restic.Snapshot skipIncomplete(
            Session session,
            Restic restic,
            OffsiteCatalog catalog,
            Restic.Snapshot match,
            String name)
            throws IOException {
        var candidates =
                catalog.copies().reversed().stream()
                        .dropWhile(copy -> !copy.equals(match))
                        .filter(copy -> catalog.vmIdOf(copy).equals(catalog.vmIdOf(match)))
                        .filter(copy -> copy.equals(match) || !match.id().startsWith(name))
                        .filter(copy -> copy.backup().equals(name) || !match.backup().equals(name))
                        .toList();
        var complete =
                CopySize.firstComplete(restic, candidates)
                        .orElseThrow(() ->
                                new CliException(
                                        "The upload of %s was incomplete."
                                                .formatted(match.backup()),
                                        "Fetch an earlier one: belay backup offsite list"));
        if (!complete.backup().equals(match.backup())) {
            session.report(
                    "WARNING: The upload of %s was incomplete, so this is an earlier backup."
                            .formatted(match.backup()));
        }
        return complete;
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
                    "'%s' matches %d different VMs or copies. Nothing was fetched."
                            .formatted(name, matches.size()),
                    matches.stream()
                            .map(copy ->
                                    "%s for %s (VM %s, cluster %s)"
                                            .formatted(
                                                    catalog.displayId(copy),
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
