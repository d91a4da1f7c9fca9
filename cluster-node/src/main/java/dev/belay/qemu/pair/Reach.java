package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;

/** QEMU connects with its main loop; one that waits for a dead host would stop the guest. */
final class Reach {
    private static final Duration LIMIT = Duration.ofSeconds(3);

    private Reach() {}

    /** Fails when the other server's disks cannot be connected to. Blocks. */
    static void check(PairAddress at) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(at.host(), at.disks()), (int) LIMIT.toMillis());
        } catch (IOException e) {
            throw new HypervisorException(
                    "the other server is unreachable at "
                            + at.host()
                            + ":"
                            + at.disks()
                            + " ("
                            + e.getMessage()
                            + ")",
                    true);
        }
    }
}
