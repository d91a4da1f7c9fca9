package dev.belay.node;

import dev.belay.qemu.host.Autogroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives this process CPU priority over the guests, so that a heavily loaded node is not mistaken
 * for a failed node.
 *
 * <p>Guests and storage daemons run in their own sessions ("autogroups"), at the default priority.
 * Linux first divides CPU time between sessions, and a process's nice value applies only within its
 * session. To outrank the guests, this class must change the nice value of the node's whole
 * session.
 */
final class ProcessPriority {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessPriority.class);
    private static final Path AUTOGROUP_FILE = Path.of("/proc/self/autogroup");
    private static final int NICE_VALUE = -15;

    private ProcessPriority() {}

    static void raise() {
        raise(AUTOGROUP_FILE);
    }

    /** Raises the priority, or logs a warning and returns false. */
    static boolean raise(Path autogroupFile) {
        try {
            // Skip redundant writes, because the kernel rate-limits them.
            if (!Files.readString(autogroupFile).strip().endsWith(" nice " + NICE_VALUE)) {
                Autogroup.setNice(autogroupFile, NICE_VALUE);
            }
            return true;
        } catch (IOException e) {
            LOG.warn(
                    "cannot give this node CPU priority over its guests ({}: {}). Run it as root with kernel.sched_autogroup_enabled=1, or set Nice={} in its unit, as in deployment/systemd/belay-node.service.",
                    autogroupFile,
                    e.toString(),
                    NICE_VALUE);
            return false;
        }
    }
}
