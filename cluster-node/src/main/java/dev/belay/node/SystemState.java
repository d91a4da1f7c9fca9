package dev.belay.node;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Whether this whole machine is being shut down, or only the node's process, as systemd says. */
final class SystemState {
    private static final Logger LOG = LoggerFactory.getLogger(SystemState.class);
    private static final long LIMIT_SECONDS = 3;

    private SystemState() {}

    /** False where there is no systemd. Blocks for some milliseconds. */
    static boolean isStopping() {
        try {
            var process =
                    new ProcessBuilder("systemctl", "is-system-running")
                            .redirectError(ProcessBuilder.Redirect.DISCARD)
                            .start();
            process.getOutputStream().close();
            if (!process.waitFor(LIMIT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly();
                return false;
            }
            var said = process.getInputStream().readAllBytes();
            return new String(said, StandardCharsets.UTF_8).strip().equals("stopping");
        } catch (IOException e) {
            LOG.debug("cannot determine whether the system is shutting down: {}", e.getMessage());
            return false;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
