package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests how nodes exchange clock readings over loopback sockets. The same exchange carries the
 * remaining disarm time, which is how much longer automatic failover stays suspended.
 */
class PeerClockMonitorTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final Node BRAVO =
            new Node(new ServerName("bravo"), Role.SERVER, "127.0.0.1", 1, true, "");

    private final DisarmCountdown localCountdown = new DisarmCountdown();

    private PeerClockMonitor newMonitor(int port) {
        return new PeerClockMonitor(
                new NodeDirectory(BRAVO.name(), List.of(BRAVO)), port, localCountdown);
    }

    /** The argument 3 is an arbitrary ID for the period during which failover is suspended. */
    @Test
    void copiesRemainingDisarmTimeFromPeer() throws IOException {
        var peerCountdown = new DisarmCountdown();
        peerCountdown.start(3, Duration.ofMinutes(5));
        try (var peerPort =
                LivenessPort.open(
                        "127.0.0.1",
                        0,
                        () -> new LivenessPort.StatusReply(ALPHA, "run", new Incarnation(1), 0),
                        peerCountdown)) {
            var monitor = newMonitor(peerPort.port());

            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        monitor.poll(BRAVO);
                        return localCountdown.remainingTime(3).isPresent()
                                && monitor.clockSkew(BRAVO.name()).isEmpty();
                    });

            assertThat(localCountdown.remainingTime(3).orElseThrow())
                    .isBetween(Duration.ofMinutes(4), Duration.ofMinutes(5));
        }
    }

    @Test
    void reportsSkewInBothDirections() throws Exception {
        assertThat(measureSkew(Duration.ofMinutes(2)))
                .isBetween(Duration.ofSeconds(115), Duration.ofSeconds(125));
        assertThat(measureSkew(Duration.ofMinutes(-2)))
                .isBetween(Duration.ofSeconds(-125), Duration.ofSeconds(-115));
    }

    @Test
    void clearsSkewWhenPeerStopsResponding() throws Exception {
        try (var socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            var monitor = newMonitor(socket.getLocalPort());
            startFakePeer(socket, Duration.ofMinutes(2));
            awaitSkew(monitor);

            socket.close();

            // A pending accept call may serve one more connection.
            await().atMost(Duration.ofSeconds(60))
                    .until(() -> {
                        monitor.poll(BRAVO);
                        return monitor.clockSkew(BRAVO.name()).isEmpty();
                    });
        }
    }

    private Duration measureSkew(Duration clockOffset) throws IOException {
        try (var socket = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            var monitor = newMonitor(socket.getLocalPort());
            startFakePeer(socket, clockOffset);
            return awaitSkew(monitor);
        }
    }

    /** Polls repeatedly, because a single poll may time out on a busy machine. */
    private static Duration awaitSkew(PeerClockMonitor monitor) {
        return await().atMost(Duration.ofSeconds(60))
                .until(
                        () -> {
                            monitor.poll(BRAVO);
                            return monitor.clockSkew(BRAVO.name());
                        },
                        Optional::isPresent)
                .orElseThrow();
    }

    private static void startFakePeer(ServerSocket socket, Duration clockOffset) {
        Thread.startVirtualThread(() -> {
            while (!socket.isClosed()) {
                try (var connection = socket.accept()) {
                    LivenessPort.readLine(LivenessPort.reader(connection));
                    connection
                            .getOutputStream()
                            .write(
                                    "belay/1 time %d 0 0\n"
                                            .formatted(
                                                    System.currentTimeMillis()
                                                            + clockOffset.toMillis())
                                            .getBytes(StandardCharsets.US_ASCII));
                } catch (IOException _) {
                    // The test has finished, or the client has timed out.
                }
            }
        });
    }
}
