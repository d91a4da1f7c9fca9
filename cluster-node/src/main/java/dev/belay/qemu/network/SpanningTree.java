package dev.belay.qemu.network;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * The spanning tree protocol of a bridge. With it the kernel lets a port that joins listen and
 * learn first, for the forward delay each, and drops its packets meanwhile. It refuses a forward
 * delay below 2 s then, so only a bridge without the protocol forwards at once.
 */
public final class SpanningTree {
    private static final int TICKS_PER_SECOND = 100;

    private SpanningTree() {}

    /** For how long a VM is not heard whose tap joins this bridge; zero where that is not known. */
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
