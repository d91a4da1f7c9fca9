package dev.belay.cli;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.ApiClient.Answer;
import dev.belay.cli.ApiClient.Content;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/** {@code belay vm restore}. */
@Command(
        name = "restore",
        description = {
            "Create a VM whose disks begin as a backup has them",
            "A VM that exists is never written over: delete it first, or restore under another name."
        },
        mixinStandardHelpOptions = true)
final class VmRestoreCommand implements Callable<Integer> {
    @ParentCommand
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private VmCommand vm;

    @Parameters(
            paramLabel = "<folder>",
            description =
                    "What 'belay vm backup' made; it must be there on the VM's servers, and here")
    @SuppressWarnings("NullAway.Init") // picocli sets it
    private Path folder;

    @Option(
            names = "--as",
            paramLabel = "<name>",
            description = "The new VM's name; default: the old one")
    private Optional<String> as = Optional.empty();

    @Option(
            names = "--no-start",
            description = "Leave it stopped: started, it has the old VM's address in its guest")
    private boolean noStart;

    @Override
    public Integer call() {
        return vm.target.run(session -> {
            var answer = create(session, specification());
            VmCommand.warn(session, answer.body());
            VmCommand.tell(session, answer);
        });
    }

    private Answer create(Session session, ObjectNode spec)
            throws IOException, InterruptedException {
        var body = new Content("application/json", ApiClient.MAPPER.writeValueAsBytes(spec));
        try {
            return session.client().post(noStart ? "/vms?start=false" : "/vms", body);
        } catch (CliException e) {
            var why = String.valueOf(e.getMessage());
            // An installer that is long gone must not stand between a person and their data.
            if ((why.contains("cdroms[") || why.contains("medium of the drive")) && eject(spec)) {
                var answer = create(session, spec);
                session.err().println("WARNING: Its CD drives are empty now. " + why);
                return answer;
            }
            // Belay itself wrote that file, and each version reads what older ones wrote.
            if (why.contains("unknown field") || why.contains("expected one of")) {
                throw new CliException(
                        "The backup has what this cluster does not know, as one of a newer Belay may: "
                                + why,
                        "Update Belay. Or take that out of %s, if the VM can do without it."
                                .formatted(file()));
            }
            throw e;
        }
    }

    /** Returns whether any drive had a medium. */
    private static boolean eject(ObjectNode spec) {
        boolean hadOne = false;
        for (var drive : spec.path("cdroms")) {
            if (drive instanceof ObjectNode full && full.hasNonNull("image")) {
                full.remove("image");
                hadOne = true;
            }
        }
        return hadOne;
    }

    private Path file() {
        return folder.resolve("vm.json");
    }

    private ObjectNode read() throws IOException {
        if (!Files.isReadable(file())) {
            throw new CliException(
                    "There is no backup in %s: %s cannot be read.".formatted(folder, file()),
                    "Name a folder that belay vm backup made, on a machine that has it.");
        }
        try {
            if (ApiClient.MAPPER.readTree(file().toFile()) instanceof ObjectNode spec) {
                return spec;
            }
            throw damaged();
        } catch (JsonProcessingException _) {
            throw damaged();
        }
    }

    private CliException damaged() {
        return new CliException(
                "The backup is damaged: %s is no whole specification of a VM.".formatted(file()),
                "Take another backup. Or create a VM whose disks have the files in that folder as their images.");
    }

    private ObjectNode specification() throws IOException {
        var spec = read();
        var here = folder.toAbsolutePath().normalize();
        for (var disk : spec.path("disks")) {
            // The folder may have been moved, or be mounted elsewhere.
            if (disk.path("image").isTextual()) {
                var image = Path.of(disk.path("image").asText()).getFileName();
                ((ObjectNode) disk).put("image", here.resolve(image).toString());
            }
        }
        as.ifPresent(name -> {
            if (spec.path("cloudInit") instanceof ObjectNode wish && !wish.hasNonNull("instance")) {
                // It would begin anew on disks that are full of data.
                wish.put("instance", spec.path("name").asText());
            }
            spec.put("name", name);
            // The old VM may still be there, with its addresses.
            spec.path("nics").forEach(nic -> ((ObjectNode) nic).remove("mac"));
        });
        return spec;
    }
}
