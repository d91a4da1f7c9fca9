package dev.belay.node;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Whether this whole machine is being shut down, or only the node's process, as systemd says. */
final class SystemState {
    private static final Logger LOG = LoggerFactory.getLogger(SystemState.class);
    private static final long TIMEOUT_SECONDS = 3;

    private SystemState() {}

    /** False where there is no systemd. Blocks for some milliseconds. */
    static boolean isMachineShuttingDown() {
        var command = List.of("systemctl", "is-system-running");
        var result = Tool.run(Duration.ofSeconds(TIMEOUT_SECONDS), command);
        if (result.status() < 0) {
            LOG.debug("cannot determine whether the system is shutting down: {}", result.output());
        }
        return result.output().lines().anyMatch("stopping"::equals);
    }
}
