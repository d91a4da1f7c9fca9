package dev.belay.cli.vm;

import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** Implements {@code belay vm screenshot}, which saves a VM's screen as a PNG file. */
@Command(name = "screenshot", description = "Save a screenshot of a VM.")
final class VmScreenshotCommand extends VmSubcommand {

    @Parameters(index = "0", paramLabel = "<name>", description = "VM name")
    private String name;

    @Parameters(
            index = "1",
            paramLabel = "<file>",
            description = "Output file (PNG). Overwritten if it exists")
    private Path file;

    @Override
    public Integer call() {
        return run(session -> {
            var png = session.client().getBytes(ApiPaths.vm(name) + "/screenshot");
            try {
                Files.write(file, png);
            } catch (IOException e) {
                throw new CliException(
                        "Cannot write %s.".formatted(file),
                        "Check that its directory exists, is writable and has free space.");
            }
            session.println("Screenshot of VM %s saved to %s.".formatted(name, file));
        });
    }
}
