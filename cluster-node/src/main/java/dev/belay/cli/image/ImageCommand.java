package dev.belay.cli.image;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.job.ByteCounter;
import dev.belay.job.ProgressLine;
import java.io.FilterInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay image}, which manages disk images and ISOs. */
@Command(
        name = "image",
        description = "Manage disk images and ISOs, which are replicated to all servers.")
public final class ImageCommand extends ApiCommand {
    private static final String NAME_HELP = "Image name";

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
                            paramLabel = "<file|url>",
                            description =
                                    "Path of the file on the server that this command connects to, or an HTTP or HTTPS URL for that server to download")
                    String source,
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
        boolean isUrl = source.matches("[a-z]+://.*");
        var sourcePath =
                Path.of(isUrl ? source.replaceFirst("[?#].*", "") : source)
                        .toAbsolutePath()
                        .normalize();
        var imageName = name.orElseGet(() -> defaultName(sourcePath));
        return connection.run(session -> {
            if (allowLocal && !isUrl) {
                throw new CliException("--allow-local applies only to a URL.", "Omit the option.");
            }
            // Validate locally, because the client may miss an error response that arrives during a
            // large upload.
            if (sha256.isPresent() && !sha256.get().matches("[0-9a-fA-F]{64}")) {
                throw new CliException(
                        "--sha256 must be 64 hexadecimal digits.",
                        "Copy the publisher's SHA-256 checksum, without the file name.");
            }
            var requestPath =
                    ApiPaths.image(imageName)
                            + (isUrl
                                    ? "?url=" + ApiPaths.encode(source)
                                    : "?from=" + ApiPaths.encode(sourcePath.toString()))
                            + sha256.map(hex -> "&sha256=" + hex).orElse("")
                            + (allowLocal ? "&allowLocal=true" : "");
            var completion =
                    upload
                            ? uploadFile(session, sourcePath, imageName, sha256)
                            : session.followProgress(
                                            "PUT",
                                            requestPath,
                                            imageName,
                                            "WARNING: ",
                                            "Import failed: ")
                                    .orElseThrow(() ->
                                            new CliException(
                                                    "Lost the connection to the server that was importing the image.",
                                                    "Check belay image list, and retry if the image is missing."));
            var message =
                    "%s was imported on server %s and will be replicated to the other servers. To check progress: belay image list"
                            .formatted(
                                    completion.result().path("name").asString(""),
                                    completion.server());
            session.println(session.isJsonOutput() ? completion.toJson() : message);
        });
    }

    private static ProgressLine uploadFile(
            Session session, Path file, String name, Optional<String> sha256)
            throws IOException, InterruptedException {
        long length = file.toFile().length();
        if (!Files.isReadable(file) || !Files.isRegularFile(file) || length == 0) {
            throw new CliException(
                    "%s is missing, empty or unreadable.".formatted(file),
                    "With --upload, specify a file on this machine.");
        }
        var reportedPercent = new AtomicInteger();
        var onBytesSent =
                new ByteCounter(
                        length,
                        progress -> {
                            if (progress.percent()
                                    > reportedPercent.getAndSet(progress.percent())) {
                                session.report(
                                        "Uploading %s: %d%% (%s)"
                                                .formatted(
                                                        name, progress.percent(), progress.text()));
                            }
                        });
        try (var in =
                new FilterInputStream(Files.newInputStream(file)) {
                    @Override
                    public int read(byte[] buffer, int offset, int maxLength) throws IOException {
                        int n = super.read(buffer, offset, maxLength);
                        onBytesSent.accept(Math.max(0, n));
                        return n;
                    }
                }) {
            return session.followToCompletion(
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

    private static String defaultName(Path file) {
        return String.valueOf(file.getFileName())
                .replaceAll("(?i)\\.(qcow2|raw|img|iso|vmdk|vhdx?|vdi|qed|hdd|qcow)$", "")
                .replaceAll("[^A-Za-z0-9._-]+", "-")
                .replaceAll("^[._-]+", "");
    }

    @Command(description = "List images, the servers that store them and the VMs that use them.")
    int list() {
        return connection.run(session -> {
            var response = session.client().get("/images");
            session.print(
                    response,
                    () -> {
                        if (response.body().isEmpty()) {
                            session.println(
                                    "There are no images. To add one: belay image add <file>");
                            return;
                        }
                        var rows = response.body().deepCopy();
                        rows.forEach(row -> ((ObjectNode) row).set("iso", row.path("medium")));
                        TextTable.print(
                                session.out(), rows, "name", "iso", "sizeMiB", "servers", "vms");
                        for (var image : response.body()) {
                            image.path("lacking")
                                    .forEach(missingCopy ->
                                            printMissingCopy(session, image, missingCopy));
                        }
                    });
        });
    }

    private static void printMissingCopy(Session session, JsonNode image, JsonNode missingCopy) {
        session.println(
                "%s does not have %s yet: %s"
                        .formatted(
                                missingCopy.path("server").asString(""),
                                image.path("name").asString(""),
                                missingCopy.path("why").asString("")));
    }

    @Command(description = "Remove an image from all servers. Fails if a VM uses it.")
    int remove(@Parameters(paramLabel = "<name>", description = NAME_HELP) String name) {
        return connection.run(session -> {
            var response = session.client().sendWithoutBody("DELETE", ApiPaths.image(name));
            session.printSummary(
                    response,
                    () -> name + ": removed. The servers will delete their copies in a minute.");
        });
    }
}
