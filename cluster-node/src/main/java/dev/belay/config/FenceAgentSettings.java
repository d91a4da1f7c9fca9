package dev.belay.config;

import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * One server's fence agent, as its operator wrote it down.
 *
 * @param timeout for each call of the program
 * @param options by name, each the text in the file
 */
public record FenceAgentSettings(String program, Duration timeout, Map<String, String> options) {
    /**
     * Most agents try for 20 s to switch off, after they have logged in, and some wait a while
     * longer. Nothing waits for an agent.
     */
    public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

    public FenceAgentSettings {
        options = Collections.unmodifiableMap(new TreeMap<>(options));
    }
}
