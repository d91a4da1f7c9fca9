package dev.belay.qemu.pair;

import dev.belay.model.PairAddress;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;

/** QEMU connects with its main loop; one that waits for a dead host would stop the guest. */
final class PeerReachability {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    private PeerReachability() {}

    /** Fails when the other server's disks cannot be connected to. Blocks. */
    static void check(PairAddress peerAddress) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(peerAddress.host(), peerAddress.nbdPort()), (int) CONNECT_TIMEOUT.toMillis());
        } catch (IOException e) {
            throw new HypervisorException(
                    "the other server is unreachable at "
                            + peerAddress.host()
                            + ":"
                            + peerAddress.nbdPort()
                            + " ("
                            + e.getMessage()
                            + ")",
                    true);
        }
    }
}
