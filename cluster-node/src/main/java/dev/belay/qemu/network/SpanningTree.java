package dev.belay.qemu.network;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * Reads a bridge's spanning tree protocol (STP) settings. With STP, a new port drops packets while
 * it goes through the listening and learning states. Each state lasts for the bridge's {@code
 * forward_delay}, which is at least 2 s. Without STP, a new port forwards packets immediately.
 */
public final class SpanningTree {
    private static final int TICKS_PER_SECOND = 100;

    private SpanningTree() {}

    /**
     * Returns how long the bridge drops the packets of a newly attached tap, or zero if unknown.
     */
    public static Duration timeUntilForwarding(String bridge) {
        return timeUntilForwarding(Path.of("/sys/class/net", bridge, "bridge"));
    }

    static Duration timeUntilForwarding(Path bridge) {
        try {
            return readLong(bridge.resolve("stp_state")) == 0
                    ? Duration.ZERO
                    : Duration.ofSeconds(
                            2 * readLong(bridge.resolve("forward_delay")) / TICKS_PER_SECOND);
        } catch (IOException | NumberFormatException _) {
            return Duration.ZERO;
        }
    }

    private static long readLong(Path file) throws IOException {
        return Long.parseLong(Files.readString(file).strip());
    }
}
