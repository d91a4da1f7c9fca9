package dev.belay.fencing;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the latest test results of a node's fence agents, the programs that power off failed
 * servers. While the node is running, {@code belay doctor} reads these results instead of running
 * its own tests, because many fence devices allow only one login at a time.
 */
public final class FenceAgentReport {
    private static final Logger LOG = LoggerFactory.getLogger(FenceAgentReport.class);
    private static final String FILE_NAME = "fence-agents";

    private final Path file;

    public FenceAgentReport(Path dataDir) {
        this.file = dataDir.resolve(FILE_NAME);
    }

    /** Saves the test results. An empty string means that the server's agent works. */
    void write(Map<String, String> errorsByServer) {
        var properties = new Properties();
        properties.putAll(errorsByServer);
        try (var out = Files.newBufferedWriter(file)) {
            properties.store(out, null);
        } catch (IOException e) {
            LOG.debug("cannot save the fence agent report", e);
        }
    }

    /**
     * Deletes the report, so that results from an earlier node process are not taken as current.
     */
    void delete() {
        try {
            Files.deleteIfExists(file);
        } catch (IOException e) {
            LOG.debug("cannot delete the fence agent report", e);
        }
    }

    /** Returns the errors by server, or empty if the node has not tested its agents yet. */
    public Optional<Map<String, String>> read() {
        var properties = new Properties();
        try (var in = Files.newBufferedReader(file)) {
            properties.load(in);
        } catch (IOException _) {
            return Optional.empty();
        }
        var errorsByServer = new TreeMap<String, String>();
        properties
                .stringPropertyNames()
                .forEach(server -> errorsByServer.put(server, properties.getProperty(server, "")));
        return Optional.of(errorsByServer);
    }
}
