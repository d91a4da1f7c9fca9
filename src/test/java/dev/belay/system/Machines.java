package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Three empty machines on which tests type what the installation guide says. Unlike the nodes of a
 * lab, they have Belay's default configuration. See {@code resources/machines.sh}.
 */
final class Machines implements AutoCloseable {
    static final List<String> NAMES = List.of("alpha", "bravo", "witness");

    private static final String SCRIPT = "resources/machines.sh";

    private final Path directory;
    private final Map<String, String> environment;
    private final Process power;

    /**
     * @param directory gets each machine's configuration, data and log
     * @param environment more variables for everything that runs on them
     */
    Machines(Path directory, Map<String, String> environment) throws IOException {
        this.directory = directory;
        this.environment = environment;
        var command = new ArrayList<>(List.of(SCRIPT, "up", directory.toString(), "../../belay"));
        command.addAll(NAMES);
        power = new ProcessBuilder(command).redirectErrorStream(true).start();
        var said = power.inputReader().readLine();
        if (!"up".equals(said)) {
            close();
        }
        assertThat(said).isEqualTo("up");
    }

    /** Runs a line of a root shell there, and returns its output. It must succeed. */
    String run(String machine, String line) throws IOException {
        System.out.println(machine + "# " + line);
        var seconds = Long.toString(Cluster.PATIENCE.toSeconds());
        var command = new ArrayList<>(List.of(SCRIPT, "on", directory.toString(), machine, "env"));
        environment.forEach((name, value) -> command.add(name + "=" + value));
        command.addAll(List.of("timeout", seconds, "bash", "-c", line));
        return Script.run(command.toArray(String[]::new));
    }

    @Override
    public void close() throws IOException {
        power.getOutputStream().close();
        power.onExit().join();
        saveLogs();
    }

    /** Copies the nodes' logs to where {@code ./belay test} keeps those of labs. */
    private void saveLogs() throws IOException {
        var logs = System.getenv("BELAY_LAB_LOGS");
        for (var name : NAMES) {
            var log = directory.resolve(name).resolve("node.log");
            if (logs != null && Files.exists(log)) {
                var copy = Files.createDirectories(Path.of(logs, "machines-" + power.pid(), name));
                Files.copy(log, copy.resolve("node.log"));
            }
        }
    }
}
