package dev.belay.config;

import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * The configuration of a server's fence agent, the external program that powers the server off.
 *
 * @param timeout the time limit for each invocation of the program
 * @param options the agent's options by name, exactly as written in the file
 */
public record FenceAgentSettings(String program, Duration timeout, Map<String, String> options) {
    /**
     * Most agents log in to the fence device and then wait up to 20 s for the server to power off.
     * Some wait longer. The timeout can be generous, because the wait for the server's lease to
     * expire continues while the agent runs.
     */
    public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

    public FenceAgentSettings {
        options = Collections.unmodifiableMap(new TreeMap<>(options));
    }
}
