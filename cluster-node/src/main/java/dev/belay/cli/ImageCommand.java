package dev.belay.cli;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.CliCommands.Environment;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay image …}. */
@Command(
        name = "image",
        description = "Give all servers the same images and media, for VMs to begin with",
        mixinStandardHelpOptions = true)
final class ImageCommand {
    private static final String NAME = "The image's name";

    @Mixin private final Target target;

    ImageCommand(Environment environment) {
        target = new Target(environment);
    }

    @Command(
            description = {
                "Make an image of a file, for all servers",
                "qcow2, raw, VMDK, VHDX, VHD, VDI and others become qcow2; media for CD drives stay as they are. Then write 'image: <name>' into a VM's file. Ctrl-C breaks it off, and nothing of it is left."
            },
            mixinStandardHelpOptions = true)
    int add(
            @Parameters(
                            paramLabel = "<file>",
                            description = "The file, on the server whose node is asked")
                    String file,
            @Option(
                            names = "--as",
                            paramLabel = "<name>",
                            description =
                                    "What VMs' files call it. Default: the file's name without its ending")
                    Optional<String> name) {
        var path = Path.of(file).toAbsolutePath().normalize();
        var called = name.orElseGet(() -> proposal(path));
        return target.run(session -> {
            try (var lines =
                    new BufferedReader(
                            new InputStreamReader(
                                    session.client().stream(
                                            "PUT",
                                            "%s?from=%s"
                                                    .formatted(
                                                            path(called),
                                                            VmCommand.encoded(path.toString()))),
                                    StandardCharsets.UTF_8))) {
                int told = -1;
                for (var line = lines.readLine(); line != null; line = lines.readLine()) {
                    var step = ApiClient.MAPPER.readTree(line);
                    if (step.has("error")) {
                        throw new CliException(
                                "There is no new image: " + step.path("error").asText(), "");
                    }
                    if (step.path("done").asBoolean()) {
                        if (step.has("warning")) {
                            session.err().println("WARNING: " + step.path("warning").asText());
                        }
                        tell(session, step, line);
                        return;
                    }
                    // A node repeats itself when there is nothing new.
                    if (step.path("percent").asInt() > told) {
                        told = step.path("percent").asInt();
                        session.err().println("%s: %d %%".formatted(called, told));
                        session.err().flush();
                    }
                }
            }
            throw new CliException(
                    "The server that made the image is gone.",
                    "See whether the cluster has it: belay image list. If not, repeat this.");
        });
    }

    private static void tell(Session session, JsonNode done, String text) {
        session.out()
                .println(
                        session.json()
                                ? text
                                : "%s is an image of the cluster now. Server %s has it, and the others get it from there: belay image list"
                                        .formatted(
                                                done.path("name").asText(),
                                                done.path("server").asText()));
    }

    /** Without what tells the format, and what no name may have. */
    private static String proposal(Path file) {
        return String.valueOf(file.getFileName())
                .replaceAll("(?i)\\.(qcow2|raw|img|iso|vmdk|vhdx?|vdi|qed|hdd|qcow)$", "")
                .replaceAll("[^A-Za-z0-9._-]+", "-")
                .replaceAll("^[._-]+", "");
    }

    @Command(
            description = "List them, with the servers that have them and the VMs that name them",
            mixinStandardHelpOptions = true)
    int list() {
        return target.run(session -> {
            var answer = session.client().get("/images");
            session.print(
                    answer,
                    () -> {
                        if (answer.body().isEmpty()) {
                            session.out()
                                    .println("There are none. To add one: belay image add <file>");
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
                        answer.body()
                                .forEach(image ->
                                        image.path("lacking")
                                                .forEach(lack -> tellLack(session, image, lack)));
                    });
        });
    }

    private static void tellLack(Session session, JsonNode image, JsonNode lack) {
        session.out()
                .println(
                        "%s does not have %s yet: %s"
                                .formatted(
                                        lack.path("server").asText(),
                                        image.path("name").asText(),
                                        lack.path("why").asText()));
    }

    @Command(
            description = "Remove one from all servers. Refused while a VM names it",
            mixinStandardHelpOptions = true)
    int remove(@Parameters(paramLabel = "<name>", description = NAME) String name) {
        return target.run(session -> {
            var answer = session.client().change("DELETE", path(name));
            session.print(
                    answer,
                    () ->
                            session.out()
                                    .println(
                                            name
                                                    + ": removed. The servers delete their files in a minute."));
        });
    }

    private static String path(String name) {
        if (name.isBlank()) {
            throw new CliException(
                    "Expected an image's name, but got nothing.", "See: belay image list");
        }
        return "/images/" + VmCommand.encoded(name);
    }
}
