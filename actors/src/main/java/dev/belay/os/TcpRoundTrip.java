package dev.belay.os;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.channels.SocketChannel;
import java.time.Duration;

/** Measures a network round trip with a TCP handshake, which involves only the two kernels. */
public final class TcpRoundTrip {
    private TcpRoundTrip() {}

    /**
     * Returns for how long the handshake was seen to be pending. This is a lower bound, so time
     * spent waiting for a CPU is never blamed on the network. A lost packet adds a second.
     *
     * @throws SocketTimeoutException if the handshake is still pending after the timeout
     */
    public static Duration measure(String host, int port, Duration timeout) throws IOException {
        try (var channel = SocketChannel.open()) {
            channel.configureBlocking(false);
            channel.connect(new InetSocketAddress(InetAddress.getByName(host), port));
            var sentAt = TimeMark.now();
            var pendingFor = Duration.ZERO;
            while (true) {
                var elapsed = sentAt.elapsed();
                if (channel.finishConnect()) {
                    return pendingFor;
                }
                pendingFor = elapsed;
                if (pendingFor.compareTo(timeout) >= 0) {
                    throw new SocketTimeoutException("connection timed out");
                }
                if (!Await.sleepMillis(1 + pendingFor.toMillis() / 32)) {
                    throw new InterruptedIOException();
                }
            }
        }
    }
}
