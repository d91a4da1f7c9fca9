package dev.belay.cluster;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiPredicate;
import org.apache.pekko.actor.setup.Setup;
import org.apache.pekko.cluster.Reachability;
import org.apache.pekko.cluster.UniqueAddress;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Tracks servers that were unreachable and have just responded to a liveness probe again. Such a
 * server gets a grace period in which it is not downed (removed from the Pekko cluster). Downing
 * the server would needlessly restart its node and pause its VMs.
 *
 * <p>The server's Pekko heartbeats resume only with the next TCP retransmission. That can take
 * seconds, because TCP doubles its retransmission delay after each lost packet.
 */
public final class ReconnectingServers extends Setup {
    /**
     * Long enough to span the gap between the TCP retransmissions that occur about 3 s and 6 s into
     * an outage.
     */
    static final Duration HEARTBEAT_GRACE_PERIOD = Duration.ofSeconds(5);

    /**
     * The probe history of a server.
     *
     * @param runId identifies the process that responded last
     * @param isUnresponsive whether the last probe got no response
     * @param reconnectedAt the start of the grace period: when that process first responded after
     *     an outage. A heartbeat clears this time. Further outages leave it unchanged, so they
     *     cannot extend the grace period
     */
    private record ProbeState(
            String runId, boolean isUnresponsive, Optional<Duration> reconnectedAt) {
        Optional<Duration> reconnectTimeAfterReply(Duration now) {
            return isUnresponsive && reconnectedAt.isEmpty() ? Optional.of(now) : reconnectedAt;
        }
    }

    private final Map<String, ProbeState> byAddress = new HashMap<>();
    private volatile Set<String> heardByBeacons = Set.of();
    private volatile BiPredicate<UniqueAddress, UniqueAddress> reachesAgain = (_, _) -> false;

    /** Sets the test for whether an observer is known to reach a member at this moment. */
    public void setCurrentReachability(BiPredicate<UniqueAddress, UniqueAddress> test) {
        reachesAgain = test;
    }

    /** Returns whether the gossip still carries a report that its author has withdrawn. */
    boolean isOutdated(Reachability gossip) {
        return CollectionConverters.asJava(gossip.observersGroupedByUnreachable())
                .entrySet()
                .stream()
                .anyMatch(entry ->
                        CollectionConverters.asJava(entry.getValue()).stream()
                                .anyMatch(observer -> reachesAgain.test(observer, entry.getKey())));
    }

    /**
     * Sets the addresses of the nodes that are in the same situation according to their beacons.
     */
    public void setHeardByBeacons(Set<String> addresses) {
        heardByBeacons = addresses;
    }

    /**
     * Records the result of one probe.
     *
     * @param runId identifies the responding process, if any
     * @param now monotonic time
     */
    public synchronized void onProbeResult(
            String address, ConnectResult result, Optional<String> runId, Duration now) {
        if (runId.isPresent()) {
            var reconnectedAt =
                    Optional.ofNullable(byAddress.get(address))
                            .filter(previous -> previous.runId().equals(runId.get()))
                            .flatMap(previous -> previous.reconnectTimeAfterReply(now));
            byAddress.put(address, new ProbeState(runId.get(), false, reconnectedAt));
        } else if (result == ConnectResult.NO_RESPONSE) {
            byAddress.computeIfPresent(
                    address,
                    (_, previous) ->
                            new ProbeState(previous.runId(), true, previous.reconnectedAt()));
        } else {
            byAddress.remove(address);
        }
    }

    /** Ends a server's grace period because its heartbeats are reaching this node. */
    public synchronized void onHeartbeat(String address) {
        byAddress.computeIfPresent(
                address,
                (_, previous) ->
                        new ProbeState(
                                previous.runId(), previous.isUnresponsive(), Optional.empty()));
    }

    synchronized boolean isInGracePeriod(String address, Duration now) {
        return heardByBeacons.contains(address)
                || Optional.ofNullable(byAddress.get(address))
                        .flatMap(ProbeState::reconnectedAt)
                        .filter(reconnectedAt ->
                                now.minus(reconnectedAt).compareTo(HEARTBEAT_GRACE_PERIOD) <= 0)
                        .isPresent();
    }
}
