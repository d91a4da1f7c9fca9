package dev.belay.feature.shutdown;

import dev.belay.decision.shutdown.ShutdownSchedule;
import dev.belay.os.BootClock;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this machine's deadline in a file. A node process that loses quorum restarts, and then
 * cannot read the cluster log.
 */
record PowerOffDeadline(Path file, String bootId) {
    private static final Logger LOG = LoggerFactory.getLogger(PowerOffDeadline.class);

    void save(Duration remaining) {
        try {
            DurableFile.write(file, bootId + " " + (BootClock.nanos() + remaining.toNanos()));
        } catch (IOException e) {
            LOG.warn("cannot save the deadline of the cluster shutdown: {}", e.toString());
        }
    }

    void clear() {
        boolean _ = file.toFile().delete();
    }

    boolean isDue() {
        try {
            var text = Files.readString(file);
            var remaining =
                    Duration.ofNanos(
                            Long.parseLong(text.substring(text.lastIndexOf(' ') + 1))
                                    - BootClock.nanos());
            return text.startsWith(bootId + " ")
                    && !remaining.isPositive()
                    && !ShutdownSchedule.isTooLate(remaining);
        } catch (IOException | NumberFormatException _) {
            return false;
        }
    }
}
