package dev.belay.cluster.liveness;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class LinkMeterTest {
    private static final String HOST = "127.0.0.1";

    private interface Peer {
        void serve(Socket connection) throws IOException;
    }

    private static Optional<Long> bandwidthTo(Peer peer) throws IOException {
        try (var listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            LivenessPort.startThread(
                    "peer",
                    () -> {
                        try (var connection = listener.accept()) {
                            LivenessPort.readLine(LivenessPort.reader(connection));
                            peer.serve(connection);
                        } catch (IOException _) {
                            // The meter has disconnected.
                        }
                    });
            return LinkMeter.onPort(listener.getLocalPort()).bandwidth(HOST, 1);
        }
    }

    @Test
    void measuresBandwidth() throws IOException {
        assertThat(bandwidthTo(BandwidthProbe::serve).orElseThrow()).isPositive();
    }

    @Test
    void bandwidthToOlderReleaseIsUnknown() throws IOException {
        var refusal = "belay/1 refused expected 'look'\n".getBytes(LivenessPort.ASCII);

        assertThat(bandwidthTo(connection -> connection.getOutputStream().write(refusal)))
                .isEmpty();
    }

    @Test
    void hungProcessDoesNotLookLikeSlowNetwork() throws IOException {
        try (var listener = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
            var meter = LinkMeter.onPort(listener.getLocalPort());
            var timeout = Duration.ofSeconds(30);

            assertThat(meter.roundTrip(HOST, timeout).orElseThrow()).isLessThan(timeout);
            assertThat(meter.bandwidth(HOST, 1)).isEmpty();
        }
    }

    @Test
    void stoppedNodeIsNotMeasured() throws IOException {
        try (var reserved = new Socket()) {
            reserved.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            var meter = LinkMeter.onPort(reserved.getLocalPort());

            assertThat(meter.roundTrip(HOST, Duration.ofSeconds(30))).isEmpty();
            assertThat(meter.bandwidth(HOST, 1)).isEmpty();
        }
    }
}
