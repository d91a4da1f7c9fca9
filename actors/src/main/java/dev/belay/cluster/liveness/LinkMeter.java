package dev.belay.cluster.liveness;

import dev.belay.os.TcpRoundTrip;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.Optional;

/**
 * Measures the network path to another node. All methods block, and return empty if the node cannot
 * be measured, for example while its process restarts.
 */
public interface LinkMeter {
    /** For a hypervisor outside a cluster. */
    LinkMeter NONE =
            new LinkMeter() {
                @Override
                public Optional<Duration> roundTrip(String host, Duration timeout) {
                    return Optional.empty();
                }

                @Override
                public Optional<Long> bandwidth(String host, long sufficient) {
                    return Optional.empty();
                }
            };

    /** Returns the duration of one round trip, or the timeout if there was no reply by then. */
    Optional<Duration> roundTrip(String host, Duration timeout);

    /** Returns the bytes per second that can be sent. Stops measuring at a sufficient result. */
    Optional<Long> bandwidth(String host, long sufficient);

    /** Fills the link for a moment, because a traffic shaper lets short bursts pass faster. */
    default Optional<Long> sustainedBandwidth(String host) {
        return Optional.empty();
    }

    /** Returns a meter that connects to each node's {@link LivenessPort}. */
    static LinkMeter onPort(int livenessPort) {
        return new LinkMeter() {
            @Override
            public Optional<Duration> roundTrip(String host, Duration timeout) {
                try {
                    return Optional.of(TcpRoundTrip.measure(host, livenessPort, timeout));
                } catch (SocketTimeoutException _) {
                    return Optional.of(timeout);
                } catch (IOException _) {
                    return Optional.empty();
                }
            }

            @Override
            public Optional<Long> bandwidth(String host, long sufficient) {
                try {
                    return Optional.of(BandwidthProbe.measure(host, livenessPort, sufficient));
                } catch (IOException _) {
                    return Optional.empty();
                }
            }

            @Override
            public Optional<Long> sustainedBandwidth(String host) {
                try {
                    return Optional.of(BandwidthProbe.measureSustained(host, livenessPort));
                } catch (IOException _) {
                    return Optional.empty();
                }
            }
        };
    }
}
