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
 * What a node has seen of its fence agents, for who looks at the machine: {@code belay doctor} does
 * not ask them as well, as many devices take one login at a time.
 */
public final class FenceAgentReport {
    private static final Logger LOG = LoggerFactory.getLogger(FenceAgentReport.class);
    private static final String FILE_NAME = "fence-agents";

    private final Path file;

    public FenceAgentReport(Path dataDir) {
        this.file = dataDir.resolve(FILE_NAME);
    }

    /**
     * @param errorsByServer why an agent is of no use, by its server; empty: it works
     */
    void write(Map<String, String> errorsByServer) {
        var properties = new Properties();
        properties.putAll(errorsByServer);
        try (var out = Files.newBufferedWriter(file)) {
            properties.store(out, null);
        } catch (IOException e) {
            LOG.debug("cannot save the fence agent report", e);
        }
    }

    /** What an earlier process has seen may be so no more. */
    void delete() {
        try {
            Files.deleteIfExists(file);
        } catch (IOException e) {
            LOG.debug("cannot delete the fence agent report", e);
        }
    }

    /** Empty: the node has not asked them yet. */
    public Optional<Map<String, String>> read() {
        var properties = new Properties();
        try (var in = Files.newBufferedReader(file)) {
            properties.load(in);
        } catch (IOException _) {
            return Optional.empty();
        }
        var errorsByServer = new TreeMap<String, String>();
        properties.stringPropertyNames()
                .forEach(server -> errorsByServer.put(server, properties.getProperty(server, "")));
        return Optional.of(errorsByServer);
    }
}
