package dev.belay.cli.vm;

import dev.belay.cli.client.ApiClient.Content;
import dev.belay.cli.client.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The argument that selects a VM specification file. The file can be given with {@code -f} or as a
 * positional argument.
 */
final class SpecFile {
    @Option(
            names = {"-f", "--file"},
            paramLabel = "<file>",
            description = "VM specification. Use '-' for stdin")
    void setFromOption(String value) {
        file = value;
        isFromOption = true;
    }

    @Parameters(
            arity = "0..1",
            paramLabel = "<file|name>",
            description =
                    "Same as --file. If you use options such as --memory or --disk, give the VM's name instead")
    void setFromParameter(String value) {
        file = value;
    }

    String file = "";
    private boolean isFromOption;

    /**
     * The positional argument is a VM name when options such as {@code --memory} replace the
     * specification file.
     */
    String asVmName() {
        if (isFromOption || file.matches(".*[./].*")) {
            throw new CliException(
                    "Options such as --memory cannot be combined with a file.",
                    "Put them in the file, or specify a VM name instead.");
        }
        return file;
    }

    static Content read(String file) throws IOException {
        // The YAML parser would accept JSON too, but the JSON parser gives better error messages.
        var contentType = file.endsWith(".json") ? "application/json" : "application/yaml";
        if (file.equals("-")) {
            return new Content(contentType, System.in.readAllBytes());
        }
        try {
            return new Content(contentType, Files.readAllBytes(Path.of(file)));
        } catch (NoSuchFileException e) {
            throw new CliException(
                    "File not found: " + file + ".",
                    "To create a VM without a file, add --memory. For the file format: belay vm create --help");
        } catch (IOException e) {
            throw new CliException(
                    "Cannot read %s: %s.".formatted(file, e.getMessage()),
                    "Pass a VM specification file. For the format: belay vm create --help");
        }
    }
}
