package dev.belay.qemu.mirror;

import dev.belay.model.PairAddress;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;

/**
 * Checks that a peer is reachable before QEMU connects to it. QEMU blocks its main loop while it
 * connects, so an unreachable peer would stall the guest.
 */
final class PeerReachability {
    private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);

    private PeerReachability() {}

    /** Throws if the peer's NBD port does not accept connections. This method blocks. */
    static void requireReachable(PairAddress peerAddress) {
        try (var socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(peerAddress.host(), peerAddress.nbdPort()),
                    (int) CONNECT_TIMEOUT.toMillis());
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
