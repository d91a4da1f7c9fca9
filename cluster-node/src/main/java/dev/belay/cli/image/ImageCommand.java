package dev.belay.cli.image;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.backup.Checksum;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import dev.belay.job.Progress;
import java.io.FilterInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay image …}. */
@Command(
        name = "image",
        description = "Manage disk images and ISOs, which are replicated to all servers.")
public final class ImageCommand extends ApiCommand {
    private static final String NAME = "Image name";

    public ImageCommand(Environment environment) {
        super(environment);
    }

    @Command(
            description = {
                "Import a disk image or ISO and replicate it to all servers.",
                "Disk images (qcow2, raw, VMDK, VHDX, VHD, VDI and others) are converted to qcow2. ISOs are stored unchanged. To use an image, set 'image: <name>' in a VM specification. Ctrl-C cancels the import and leaves nothing behind."
            })
    int add(
            @Parameters(
                            paramLabel = "<file>",
                            description =
                                    "Path of the file on the queried server, or an HTTP or HTTPS URL for that server to download")
                    String file,
            @Option(
                            names = "--upload",
                            description = "The file is on this machine, not on the server")
                    boolean upload,
            @Option(
                            names = "--as",
                            paramLabel = "<name>",
                            description =
                                    "Image name. Default: the file name without its extension")
                    Optional<String> name,
            @Option(
                            names = "--sha256",
                            paramLabel = "<checksum>",
                            description =
                                    "Reject the file unless it has this SHA-256 checksum before conversion")
                    Optional<String> sha256,
            @Option(
                            names = "--allow-local",
                            description =
                                    "Allow a URL on a loopback, link-local or cluster node address. Requires the admin role")
                    boolean allowLocal) {
        boolean isUrl = file.matches("[a-z]+://.*");
        var path =
                Path.of(isUrl ? file.replaceFirst("[?#].*", "") : file)
                        .toAbsolutePath()
                        .normalize();
        var called = name.orElseGet(() -> proposal(path));
        return target.run(session -> {
            if (allowLocal && !isUrl) {
                throw new CliException("--allow-local applies only to a URL.", "Omit the option.");
            }
            // A node's early refusal can get lost while a large upload is being sent.
            if (sha256.isPresent() && !sha256.get().matches("[0-9a-fA-F]{64}")) {
                throw new CliException(
                        "--sha256 must be 64 hexadecimal digits.",
                        "Copy the publisher's SHA-256 checksum, without the file name.");
            }
            var request =
                    ApiPaths.image(called)
                            + (isUrl
                                    ? "?url=" + ApiPaths.encoded(file)
                                    : "?from=" + ApiPaths.encoded(path.toString()))
                            + sha256.map(hex -> "&sha256=" + hex).orElse("")
                            + (allowLocal ? "&allowLocal=true" : "");
            var done =
                    upload
                            ? upload(session, path, called, sha256)
                            : session.follow("PUT", request, called, "WARNING: ", "Import failed: ")
                                    .orElseThrow(() ->
                                            new CliException(
                                                    "Lost the connection to the server that was importing the image.",
                                                    "Check belay image list, and retry if the image is missing."));
            var result =
                    "%s was imported on server %s and will be replicated to the other servers. To check progress: belay image list"
                            .formatted(done.result().path("name").asText(), done.server());
            session.println(session.json() ? done.text() : result);
        });
    }

    private static Progress upload(Session session, Path file, String name, Optional<String> sha256)
            throws IOException, InterruptedException {
        long length = file.toFile().length();
        if (!Files.isReadable(file) || !Files.isRegularFile(file) || length == 0) {
            throw new CliException(
                    "%s is missing, empty or unreadable.".formatted(file),
                    "With --upload, specify a file on this machine.");
        }
        var reported = new AtomicInteger();
        var sent =
                Checksum.bytesOf(
                        length,
                        now -> {
                            if (now.percent() > reported.getAndSet(now.percent())) {
                                session.report(
                                        "Uploading %s: %d%% (%s)"
                                                .formatted(name, now.percent(), now.text()));
                            }
                        });
        try (var in =
                new FilterInputStream(Files.newInputStream(file)) {
                    @Override
                    public int read(byte[] buffer, int offset, int most) throws IOException {
                        int n = super.read(buffer, offset, most);
                        sent.accept(Math.max(0, n));
                        return n;
                    }
                }) {
            return session.finish(
                    session.client()
                            .upload(
                                    ApiPaths.image(name)
                                            + "/upload"
                                            + sha256.map(hex -> "?sha256=" + hex).orElse(""),
                                    in,
                                    length),
                    name);
        }
    }

    /** Without what tells the format, and what no name may have. */
    private static String proposal(Path file) {
        return String.valueOf(file.getFileName())
                .replaceAll("(?i)\\.(qcow2|raw|img|iso|vmdk|vhdx?|vdi|qed|hdd|qcow)$", "")
                .replaceAll("[^A-Za-z0-9._-]+", "-")
                .replaceAll("^[._-]+", "");
    }

    @Command(
            description = "List images, the servers that store them and the VMs that use them.")
    int list() {
        return target.run(session -> {
            var answer = session.client().get("/images");
            session.print(
                    answer,
                    () -> {
                        if (answer.body().isEmpty()) {
                            session.println(
                                    "There are no images. To add one: belay image add <file>");
                            return;
                        }
                        Table.print(
                                session.out(),
                                answer.body(),
                                "name",
                                "medium",
                                "sizeMiB",
                                "servers",
                                "vms");
                        for (var image : answer.body()) {
                            image.path("lacking").forEach(lack -> tellLack(session, image, lack));
                        }
                    });
        });
    }

    private static void tellLack(Session session, JsonNode image, JsonNode lack) {
        session.println(
                "%s does not have %s yet: %s"
                        .formatted(
                                lack.path("server").asText(),
                                image.path("name").asText(),
                                lack.path("why").asText()));
    }

    @Command(
            description = "Remove an image from all servers. Fails if a VM uses it.")
    int remove(@Parameters(paramLabel = "<name>", description = NAME) String name) {
        return target.run(session -> {
            var answer = session.client().change("DELETE", ApiPaths.image(name));
            session.printLine(
                    answer,
                    () -> name + ": removed. The servers will delete their copies in a minute.");
        });
    }
}
