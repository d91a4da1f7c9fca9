package dev.belay.chaos;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Installs the last published release and the build under test side by side on each node of a lab
 * (a test cluster on this machine). The layout matches the Debian package. Nodes initially run the
 * release, and {@code belay update} switches between the two versions.
 */
final class Installations implements AutoCloseable {
    private static final String SCRIPT = "src/test/resources/installations.sh";

    /** How long {@code belay update} waits for all VMs to be protected again. */
    private static final String UPDATE_TIMEOUT_SECONDS = "120";

    private final Path directory;

    private Installations(Path directory) {
        this.directory = directory;
    }

    static Installations install(List<String> nodes) {
        var checkout = Path.of(System.getProperty("belay.root", ".")).toAbsolutePath();
        try {
            var installations = new Installations(Files.createTempDirectory("belay-chaos"));
            var command =
                    new ArrayList<>(
                            List.of(
                                    "env",
                                    "JAVA_HOME=" + System.getProperty("java.home"),
                                    checkout.resolve(SCRIPT).toString(),
                                    installations.directory.toString()));
            command.addAll(nodes);
            run(command);
            return installations;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns lab options that use these installations. The options also postpone the cluster-wide
     * version upgrade, because nodes cannot roll back after it.
     */
    LabOptions applyTo(LabOptions options) {
        return options.withNodeCommand(List.of(directory.resolve("node").toString()))
                .withEnvironment(Map.of("BELAY_VERSION_AFTER", "48h"));
    }

    /**
     * Runs {@code belay update} on a node to switch it to the other version.
     *
     * @throws LabException if the command fails or a VM does not regain its protection
     */
    void switchVersion(Lab lab, String node) {
        var args =
                new ArrayList<>(List.of("update", "--anyway", "--timeout", UPDATE_TIMEOUT_SECONDS));
        if (runsBuildUnderTest(node)) {
            args.add("--back");
        }
        run(InstalledCommand.belay(directory, lab, node, args));
    }

    /**
     * Reads the symlinks instead of tracking successful updates, because an update command can fail
     * after it has switched the version.
     */
    private boolean runsBuildUnderTest(String node) {
        var nodeDirectory = directory.resolve(node);
        try {
            return nodeDirectory
                    .resolve("current")
                    .toRealPath()
                    .equals(nodeDirectory.resolve("newest").toRealPath());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void run(List<String> command) {
        try {
            var process = new ProcessBuilder(command).redirectErrorStream(true).start();
            process.getOutputStream().close();
            var output =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8)
                            .strip();
            if (process.waitFor() != 0) {
                throw new LabException(output);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    @Override
    public void close() {
        try (var files = Files.walk(directory)) {
            for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
