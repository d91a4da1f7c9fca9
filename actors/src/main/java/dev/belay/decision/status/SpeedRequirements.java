package dev.belay.decision.status;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The bandwidth, latency and disk speed that a cluster needs. Each check returns a concern unless
 * the measurement beats its requirement by the given {@link SustainedConcern#margin}.
 *
 * @param electionTimeout the shortest Raft election timeout. Several round trips and fsyncs must
 *     fit into it, or elections repeat.
 */
public record SpeedRequirements(ServerName self, Duration electionTimeout) {
    private static final long BYTES_PER_MEGABIT = 125_000;

    /** In bytes per second. A busy gigabit link passes, and a link of 100 Mbit/s does not. */
    public static final long MIN_BANDWIDTH = 200 * BYTES_PER_MEGABIT;

    /**
     * Applies even with a long election timeout, because each mirrored write takes a round trip.
     */
    private static final Duration MAX_SERVER_ROUND_TRIP = Duration.ofMillis(50);

    public Optional<Concern> checkWitnessRoundTrip(
            ServerName witness, Duration roundTrip, double margin) {
        if (isWithin(roundTrip, maxRoundTrip(), margin)) {
            return Optional.empty();
        }
        return Optional.of(
                Concern.notice(
                        "latency/" + witness,
                        Concern.Kind.NETWORK,
                        "The network latency to %s is too high".formatted(witness),
                        "A round trip from %s takes %d ms, and should stay well below %d ms. If a server fails, the remaining nodes may be unable to elect a leader, and VMs would pause."
                                .formatted(self, roundTrip.toMillis(), maxRoundTrip().toMillis()),
                        "Move the witness closer to the servers, or raise belay.journal.election-timeout-min, election-timeout-max and the lease duration on all nodes."));
    }

    public Optional<Concern> checkServerRoundTrip(
            ServerName server, Duration roundTrip, double margin) {
        var limit =
                maxRoundTrip().compareTo(MAX_SERVER_ROUND_TRIP) < 0
                        ? maxRoundTrip()
                        : MAX_SERVER_ROUND_TRIP;
        if (isWithin(roundTrip, limit, margin)) {
            return Optional.empty();
        }
        return Optional.of(
                Concern.notice(
                        "latency/" + bothNames(server, "/"),
                        Concern.Kind.NETWORK,
                        "The network latency between %s is too high"
                                .formatted(bothNames(server, " and ")),
                        "A round trip takes %d ms, and should stay well below %d ms. Every mirrored write waits that long, and leader elections may fail."
                                .formatted(roundTrip.toMillis(), limit.toMillis()),
                        "Keep the servers on one LAN, and check whether other traffic fills the cluster network."));
    }

    public Optional<Concern> checkBandwidth(ServerName server, long bytesPerSecond, double margin) {
        if (bytesPerSecond >= MIN_BANDWIDTH * margin) {
            return Optional.empty();
        }
        return Optional.of(
                Concern.notice(
                        "bandwidth/" + bothNames(server, "/"),
                        Concern.Kind.NETWORK,
                        "The bandwidth between %s is too low".formatted(bothNames(server, " and ")),
                        "%s can send about %d Mbit/s to %s, and needs well over %d Mbit/s. Mirrored and lockstep VMs are slow, and stay unprotected for longer after a failure."
                                .formatted(
                                        self,
                                        Math.ceilDiv(bytesPerSecond, BYTES_PER_MEGABIT),
                                        server,
                                        MIN_BANDWIDTH / BYTES_PER_MEGABIT),
                        "Check the cables, the speed of the NICs and switch ports, and whether other traffic fills the cluster network."));
    }

    public Optional<Concern> checkFsync(Duration latency, double margin) {
        var limit = electionTimeout.dividedBy(10);
        if (isWithin(latency, limit, margin)) {
            return Optional.empty();
        }
        return Optional.of(
                Concern.notice(
                        "log-disk/" + self,
                        Concern.Kind.COMPONENT,
                        "The cluster log's disk on %s is too slow".formatted(self),
                        "An fsync takes at least %d ms, and should stay well below %d ms. Failover takes longer, and VMs may pause while a new leader is elected."
                                .formatted(latency.toMillis(), limit.toMillis()),
                        "Move belay.node.data-dir to an SSD, or to a disk that VMs do not write to."));
    }

    /** Omits the notices about links that already have a concern, such as for packet loss. */
    static List<Concern> withoutExplainedLinks(List<Concern> notices, List<Concern> causes) {
        var explainedIds =
                causes.stream()
                        .filter(cause -> cause.id().matches("network/.+/.+"))
                        .map(cause -> cause.id().substring("network".length()))
                        .flatMap(link -> Stream.of("latency" + link, "bandwidth" + link))
                        .toList();
        return notices.stream().filter(notice -> !explainedIds.contains(notice.id())).toList();
    }

    private Duration maxRoundTrip() {
        return electionTimeout.dividedBy(4);
    }

    private static boolean isWithin(Duration measured, Duration limit, double margin) {
        return measured.toNanos() * margin <= limit.toNanos();
    }

    /** Sorts the names, so that both ends of a link report the same concern. */
    private String bothNames(ServerName peer, String separator) {
        return self.value().compareTo(peer.value()) < 0
                ? self + separator + peer
                : peer + separator + self;
    }
}
