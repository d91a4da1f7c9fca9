package dev.belay.cluster.liveness;

import static dev.belay.cluster.liveness.LivenessPort.ASCII;

import dev.belay.cluster.NodeDirectory;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/** Sends a single request to another node's {@link LivenessPort}. */
final class LivenessPortClient {
    static final int TIMEOUT_MILLIS = 500;

    private LivenessPortClient() {}

    /**
     * Sends a request and returns the reply line. If the peer closes the connection without
     * replying, the result is the literal text "null".
     */
    static String query(NodeDirectory.Node peer, int port, String request) throws IOException {
        return query(peer, port, request, TIMEOUT_MILLIS);
    }

    static String query(NodeDirectory.Node peer, int port, String request, int timeoutMillis)
            throws IOException {
        try (var connection = new Socket()) {
            connection.connect(new InetSocketAddress(peer.address(), port), timeoutMillis);
            connection.setTcpNoDelay(true);
            connection.setSoTimeout(timeoutMillis);
            connection.getOutputStream().write((request + "\n").getBytes(ASCII));
            return String.valueOf(
                    LivenessPort.readLine(LivenessPort.reader(connection), NodeReport.MAX_LENGTH));
        }
    }
}
