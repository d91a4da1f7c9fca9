package dev.belay.node;

import dev.belay.qemu.host.Autogroup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes this process outweigh the guests, so that load does not look like death. The kernel shares
 * the processor between sessions first ("autogroups"); a nice value counts only within one. Guests
 * and storage daemons have sessions of their own, at the usual weight: their leash sees to that.
 */
final class ProcessPriority {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessPriority.class);
    private static final Path AUTOGROUP_FILE = Path.of("/proc/self/autogroup");
    private static final int NICE_VALUE = -15;

    private ProcessPriority() {}

    static void raise() {
        raise(AUTOGROUP_FILE);
    }

    /** Says in the log when it cannot; the node runs all the same. */
    static boolean raise(Path autogroupFile) {
        try {
            // Once only: the kernel takes few such writes a second.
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
