package dev.belay.node;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Asks systemd whether the whole machine is shutting down, as opposed to only the node process. */
final class SystemState {
    private static final Logger LOG = LoggerFactory.getLogger(SystemState.class);
    private static final long TIMEOUT_SECONDS = 3;

    private SystemState() {}

    /** Returns false if systemd is unavailable. This method blocks briefly. */
    static boolean isMachineShuttingDown() {
        var command = List.of("systemctl", "is-system-running");
        var result = Tool.run(Duration.ofSeconds(TIMEOUT_SECONDS), command);
        if (result.status() < 0) {
            LOG.debug("cannot determine whether the system is shutting down: {}", result.output());
        }
        return result.output().lines().anyMatch("stopping"::equals);
    }
}
