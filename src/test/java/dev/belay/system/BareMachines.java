package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Three simulated machines on which Belay is not yet set up. Tests follow the installation guide to
 * set it up with the default configuration. See {@code resources/machines.sh}.
 */
final class BareMachines implements AutoCloseable {
    static final List<String> NAMES = List.of("alpha", "bravo", "witness");

    private static final String SCRIPT = "resources/machines.sh";

    private final Path directory;
    private final Map<String, String> environment;

    /** Closing the standard input of this child process stops the machines. */
    private final Process hostProcess;

    /**
     * Starts the machines.
     *
     * @param directory the directory for each machine's configuration, data and log
     * @param environment additional variables for every command that runs on the machines
     */
    BareMachines(Path directory, Map<String, String> environment) throws IOException {
        this.directory = directory;
        this.environment = environment;
        var command = new ArrayList<>(List.of(SCRIPT, "up", directory.toString(), "../../belay"));
        command.addAll(NAMES);
        hostProcess = new ProcessBuilder(command).redirectErrorStream(true).start();
        var firstLine = hostProcess.inputReader().readLine();
        if (!"up".equals(firstLine)) {
            close();
        }
        assertThat(firstLine).isEqualTo("up");
    }

    /**
     * Runs a shell command as root on a machine, asserts that it succeeds, and returns its output.
     */
    String run(String machine, String shellCommand) throws IOException {
        System.out.println(machine + "# " + shellCommand);
        var timeoutSeconds = Long.toString(ClusterDriver.TIMEOUT.toSeconds());
        var command = new ArrayList<>(List.of(SCRIPT, "on", directory.toString(), machine, "env"));
        environment.forEach((name, value) -> command.add(name + "=" + value));
        command.addAll(List.of("timeout", timeoutSeconds, "bash", "-c", shellCommand));
        return Script.run(command.toArray(String[]::new));
    }

    @Override
    public void close() throws IOException {
        hostProcess.getOutputStream().close();
        hostProcess.onExit().join();
        saveLogs();
    }

    /** Copies the node logs to the log directory of {@code ./belay test}. */
    private void saveLogs() throws IOException {
        var logDirectory = System.getenv("BELAY_LAB_LOGS");
        for (var name : NAMES) {
            var log = directory.resolve(name).resolve("node.log");
            if (logDirectory != null && Files.exists(log)) {
                var target =
                        Files.createDirectories(
                                Path.of(logDirectory, "machines-" + hostProcess.pid(), name));
                Files.copy(log, target.resolve("node.log"));
            }
        }
    }
}
