package dev.belay.cli.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.cli.backup.BackupList;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Session;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.Locale;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay vm files}. */
@Command(
        name = "files",
        description = {
            "List or download the files in a backup or snapshot, without restoring the VM.",
            "Without a path, it lists the volumes. Needs the admin role, or the permission --files."
        })
final class VmFilesCommand extends VmSubcommand {
    private static final Duration PROGRESS_INTERVAL = Duration.ofSeconds(5);
    private static final int BUFFER_BYTES = 1 << 20;

    @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
    private String vm = "";

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "<path>",
            description = "A path as listed, beginning with the volume, such as /root-part1/etc")
    private String path = "/";

    @Option(
            names = "--from",
            paramLabel = "<backup>",
            description = "A backup or snapshot. Default: the newest one")
    private Optional<String> backupName = Optional.empty();

    @Option(
            names = "--to",
            paramLabel = "<file>",
            description =
                    "Download to this new file, or into this directory. A directory is saved as a tar archive")
    private Optional<String> destination = Optional.empty();

    @Option(
            names = "--zip",
            description =
                    "Save a directory as a ZIP archive. This is the default if --to ends with .zip")
    private boolean isZip;

    private final TimeMark startedAt = TimeMark.now();

    @Override
    public Integer call() {
        return run(session -> {
            requireUsableDestination();
            var backup = findBackup(session);

            var base =
                    ApiPaths.vm(vm)
                            + "/backups/"
                            + ApiPaths.encode(backup.path("folder").asString(""));
            var query =
                    "?vmId=%s&path=%s"
                            .formatted(backup.path("vmId").asString(""), ApiPaths.encode(path));
            var firstPage = awaitPage(session, base + "/files" + query);
            if (destination.isPresent()) {
                download(
                        session,
                        base
                                + "/download"
                                + query
                                + "&zip="
                                + (isZip || destination.get().endsWith(".zip")),
                        Path.of(destination.get()));
            } else {
                print(session, firstPage);
                for (var page = firstPage; page.hasNonNull("next"); print(session, page)) {
                    page =
                            awaitPage(
                                    session,
                                    base
                                            + "/files"
                                            + query
                                            + "&after="
                                            + ApiPaths.encode(page.path("next").asString("")));
                }
            }
        });
    }

    private void requireUsableDestination() {
        var text = destination.orElse("");
        if (isZip && destination.isEmpty()) {
            throw new CliException("--zip needs --to.", "");
        }
        if (text.equals("-") || (text.endsWith("/") && !Files.isDirectory(Path.of(text)))) {
            throw new CliException(
                    "--to needs a new file or an existing directory, not '%s'.".formatted(text),
                    "");
        }
    }

    private void requireRightForm(boolean isArchive, Path file) {
        if (isZip && !isArchive) {
            throw new CliException(
                    "--zip is for directories, and this is a file. Nothing was saved.",
                    "Leave it out.");
        }
        if (isArchive && file.toString().matches(".*\\.(gz|tgz|bz2|xz|zst|7z)")) {
            throw new CliException(
                    "A directory is saved as plain tar or as ZIP. Nothing was saved.",
                    "End the name with .tar or .zip.");
        }
    }

    private JsonNode findBackup(Session session) throws InterruptedException {
        var list = new BackupList(session);
        var backups =
                (list.isDeletedVmWithBackups(vm)
                                ? list.listForDeletedVms(Optional.of(vm))
                                : list.listForVm(vm))
                        .stream().filter(backup -> !backup.path("servers").isEmpty()).toList();
        var matches =
                backupName
                        .map(name -> BackupList.filterByNameOrDirectory(backups, name))
                        .orElse(backups.stream().limit(1).toList());
        if (matches.stream().map(backup -> backup.path("folder")).distinct().count() != 1) {
            throw new CliException(
                    matches.isEmpty()
                            ? "VM '%s' has no %sbackup or snapshot on a server that is up."
                                    .formatted(vm, backupName.isPresent() ? "such " : "")
                            : "Several snapshots have that name. Give the directory of one.",
                    "List them: belay vm backups " + vm);
        }
        if (backupName.isEmpty()) {
            session.report("Reading " + matches.getFirst().path("name").asString(""));
        }
        return matches.getFirst();
    }

    /** The node holds each request for a few seconds while the backup is being opened. */
    private JsonNode awaitPage(Session session, String url) throws InterruptedException {
        var page = session.client().get(url).body();
        while (page.has("starting")) {
            session.report(startedAt.elapsed(), "opening the backup");
            page = session.client().get(url).body();
        }
        return page;
    }

    /** Prints page by page, because a directory may have millions of entries. */
    private static void print(Session session, JsonNode page) {
        if (session.isJsonOutput()) {
            session.println(page.toString());
            return;
        }
        for (var entry :
                page.path("entries")
                        .valueStream()
                        .sorted(Comparator.comparing(entry -> entry.path("name").asString("")))
                        .toList()) {
            boolean isVolume = page.path("path").asString("").equals("/");
            var type =
                    entry.path("type")
                            .asString("")
                            .replace("DIRECTORY", isVolume ? "VOLUME" : "DIRECTORY");
            session.println(
                    "%-10s %14s  %-20s  %s%s"
                            .formatted(
                                    type.toLowerCase(Locale.ROOT),
                                    type.equals("FILE") ? entry.path("bytes").asString("") : "-",
                                    isVolume ? "-" : entry.path("modified").asString(""),
                                    entry.path("name").asString(""),
                                    remarkOn(entry)));
        }
        if (page.path("entries").isEmpty()) {
            session.report("The directory is empty.");
        }
    }

    private static String remarkOn(JsonNode entry) {
        var text = entry.path(entry.hasNonNull("problem") ? "problem" : "detail").asString("");
        return text.isEmpty()
                ? ""
                : entry.path("type").asString("").equals("LINK")
                        ? " -> " + text
                        : "  (" + text + ")";
    }

    /** The file gets its name only once it is complete, and replaces none. */
    private void download(Session session, String url, Path target) throws InterruptedException {
        try {
            var response = session.client().download(url);
            try (var body = response.body()) {
                var file =
                        Files.isDirectory(target)
                                ? target.resolve(
                                        fileNameOf(
                                                response.headers()
                                                        .firstValue("Content-Disposition")
                                                        .orElse("")))
                                : target;
                requireRightForm(
                        response.headers()
                                .firstValue("Content-Type")
                                .orElse("")
                                .matches(".*(zip|tar)"),
                        file);
                if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
                    throw new CliException(
                            file + " already exists. Nothing was saved.",
                            "Choose another place with --to.");
                }
                if (!Files.isWritable(file.toAbsolutePath().resolveSibling("."))) {
                    throw new CliException(
                            "The directory of %s is missing or not writable. Nothing was saved."
                                    .formatted(file),
                            "Choose another place with --to.");
                }
                var partial =
                        Files.createTempFile(
                                file.toAbsolutePath().resolveSibling("."), "belay-", ".partial");
                partial.toFile().deleteOnExit();
                long bytes = copy(session, body, partial);
                Files.move(partial, file);
                session.println(
                        session.isJsonOutput()
                                ? ApiClient.MAPPER
                                        .createObjectNode()
                                        .put("file", file.toString())
                                        .put("bytes", bytes)
                                        .toString()
                                : "Saved %s (%d bytes).".formatted(file, bytes));
            }
        } catch (IOException e) {
            throw new CliException(
                    "The download failed, and nothing was saved: " + e.getMessage(),
                    "If the backup could not be read, this shows why: belay tasks");
        }
    }

    static String fileNameOf(String contentDisposition) {
        var name =
                URLDecoder.decode(contentDisposition.replaceFirst(".*?''", ""), UTF_8)
                        .replaceAll("[/\\p{Cc}]", "_");
        return name.matches("\\.{0,2}") ? "download" : name;
    }

    private long copy(Session session, InputStream body, Path file) throws IOException {
        try (var out = Files.newOutputStream(file)) {
            var buffer = new byte[BUFFER_BYTES];
            var reportedAt = TimeMark.now();
            long total = 0;
            for (int count = body.read(buffer); count >= 0; count = body.read(buffer)) {
                out.write(buffer, 0, count);
                total += count;
                if (reportedAt.isOlderThan(PROGRESS_INTERVAL)) {
                    reportedAt = TimeMark.now();
                    session.report(startedAt.elapsed(), "%d MiB so far".formatted(total >> 20));
                }
            }
            return total;
        }
    }
}
