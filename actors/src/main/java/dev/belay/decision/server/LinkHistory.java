package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.model.ServerName;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Tells a bad link to another server from a busy one. Both delay and drop packets, but a busy link
 * carries a lot of data meanwhile. Nothing is known about a link that carries no data at all.
 *
 * @param samples the latest samples, one per second, oldest first
 */
public record LinkHistory(List<Sample> samples) {
    public static final LinkHistory EMPTY = new LinkHistory(List.of());

    private static final int WINDOW = 6;
    private static final int BAD_LOSS_PERCENT = 5;
    private static final int GOOD_LOSS_PERCENT = 2;

    /** With fewer lost packets, a high percentage may be chance. */
    private static final int MIN_LOST_PACKETS = 10;

    /** A single burst of loss, as in a brief outage, affects fewer samples. */
    private static final int MIN_LOSSY_SAMPLES = 4;

    private static final int MIN_PACKETS_FOR_HEALTHY = 100;

    /** Well above the 40 ms for which TCP may hold back an acknowledgment. */
    private static final int BAD_ROUND_TRIP_MILLIS = 150;

    private static final int BYTES_THAT_EXPLAIN_DELAY = 2_500_000;
    private static final int BYTES_THAT_EXPLAIN_LOSS = 5_000_000;

    /**
     * One second of traffic.
     *
     * @param peerBytes the bytes exchanged with the other server
     * @param totalBytes the bytes exchanged with any host from the same local address
     */
    public record Sample(
            long sentPackets,
            long lostPackets,
            long roundTripMillis,
            long peerBytes,
            long totalBytes) {
        public static final Sample IDLE = new Sample(0, 0, 0, 0, 0);
    }

    public LinkHistory {
        samples = List.copyOf(samples);
    }

    public LinkHistory with(Sample sample) {
        return new LinkHistory(
                Stream.concat(
                                samples.stream().skip(samples.size() < WINDOW ? 0 : 1),
                                Stream.of(sample))
                        .toList());
    }

    public List<Component> components(ServerName peer) {
        // Most links of a large cluster are too quiet to judge, which is cheap to tell.
        return Collections.frequency(samples, Sample.IDLE) == samples.size()
                ? List.of(
                        healthyIf(false, Kind.LINK_LOSS, peer),
                        healthyIf(false, Kind.LINK_DELAY, peer))
                : List.of(loss(peer), delay(peer));
    }

    public Component loss(ServerName peer) {
        long sent = samples.stream().mapToLong(Sample::sentPackets).sum();
        long lost = samples.stream().mapToLong(Sample::lostPackets).sum();
        long percent = 100 * lost / Math.max(1, sent);
        long lossySamples =
                count(sample ->
                        sample.lostPackets() > 0 && sample.peerBytes() < BYTES_THAT_EXPLAIN_LOSS);
        if (percent >= BAD_LOSS_PERCENT
                && lost >= MIN_LOST_PACKETS
                && lossySamples >= MIN_LOSSY_SAMPLES) {
            return new Component(
                    Kind.LINK_LOSS,
                    peer.value(),
                    Health.DEGRADED,
                    percent + "% of packets were lost");
        }
        return healthyIf(
                sent >= MIN_PACKETS_FOR_HEALTHY && percent <= GOOD_LOSS_PERCENT,
                Kind.LINK_LOSS,
                peer);
    }

    public Component delay(ServerName peer) {
        Predicate<Sample> isDelayed = sample -> sample.roundTripMillis() >= BAD_ROUND_TRIP_MILLIS;
        if (count(isDelayed.and(sample -> sample.totalBytes() < BYTES_THAT_EXPLAIN_DELAY))
                == WINDOW) {
            return new Component(
                    Kind.LINK_DELAY,
                    peer.value(),
                    Health.DEGRADED,
                    "a round trip took %d ms".formatted(samples.getLast().roundTripMillis()));
        }
        return healthyIf(
                count(isDelayed.negate().and(sample -> sample.sentPackets() > 0)) == WINDOW,
                Kind.LINK_DELAY,
                peer);
    }

    private long count(Predicate<Sample> condition) {
        return samples.stream().filter(condition).count();
    }

    private static Component healthyIf(boolean isHealthy, Kind kind, ServerName peer) {
        return new Component(kind, peer.value(), isHealthy ? Health.HEALTHY : Health.UNKNOWN, "");
    }
}
