package dev.belay.cli.common;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The option for a YAML file that becomes the body of a request. */
public final class SettingsFile {
    private static final int MAX_BYTES = 64 * 1024;

    @Option(
            names = {"-f", "--file"},
            required = true,
            paramLabel = "<file>",
            description = "YAML file with the settings")
    private Path file = Path.of("");

    public ApiClient.Content read() {
        try (var input = Files.newInputStream(file)) {
            // One more byte lets the node refuse a file that is too large.
            return new ApiClient.Content("application/yaml", input.readNBytes(MAX_BYTES + 1));
        } catch (IOException _) {
            throw new CliException(
                    "Cannot read %s. Nothing was changed.".formatted(file),
                    "Check its path and permissions.");
        }
    }
}
