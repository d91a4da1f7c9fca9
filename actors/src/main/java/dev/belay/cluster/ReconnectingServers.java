package dev.belay.cluster;

import dev.belay.decision.server.ServerLiveness.ConnectResult;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.apache.pekko.actor.setup.Setup;

/**
 * Servers that were silent, and whose process has just answered on its lifeline again. Their
 * heartbeats come later than that, as TCP doubles its wait with each packet that was lost. If such
 * a server were downed meanwhile, its process would start anew and its VMs would stand, although
 * the cut is over.
 */
public final class ReconnectingServers extends Setup {
    /** TCP repeats a lost packet after about 3 s, and next after 6 s. This outlasts that gap. */
    static final Duration HEARTBEAT_GRACE_PERIOD = Duration.ofSeconds(5);

    /**
     * @param runId names the process that answered last
     * @param isUnresponsive whether the last look got no answer
     * @param reconnectedAt when that process first answered after a silence, since its last heartbeats. A
     *     further silence does not begin the wait anew, so that it has an end
     */
    private record ProbeState(String runId, boolean isUnresponsive, Optional<Duration> reconnectedAt) {
        Optional<Duration> reconnectTimeAfterReply(Duration now) {
            return isUnresponsive && reconnectedAt.isEmpty() ? Optional.of(now) : reconnectedAt;
        }
    }

    private final Map<String, ProbeState> byAddress = new HashMap<>();

    /**
     * Notes a look at a server's lifeline.
     *
     * @param runId names the process that answered, if one did
     * @param now on a clock that never jumps
     */
    synchronized void onProbeResult(
            String address, ConnectResult result, Optional<String> runId, Duration now) {
        if (runId.isPresent()) {
            var reconnectedAt =
                    Optional.ofNullable(byAddress.get(address))
                            .filter(previous -> previous.runId().equals(runId.get()))
                            .flatMap(previous -> previous.reconnectTimeAfterReply(now));
            byAddress.put(address, new ProbeState(runId.get(), false, reconnectedAt));
        } else if (result == ConnectResult.SILENT) {
            byAddress.computeIfPresent(
                    address, (_, previous) -> new ProbeState(previous.runId(), true, previous.reconnectedAt()));
        } else {
            byAddress.remove(address);
        }
    }

    /** Notes that a server's heartbeats reach this node, so that nobody waits for them. */
    synchronized void onHeartbeat(String address) {
        byAddress.computeIfPresent(
                address, (_, previous) -> new ProbeState(previous.runId(), previous.isUnresponsive(), Optional.empty()));
    }

    synchronized boolean contains(String address, Duration now) {
        return Optional.ofNullable(byAddress.get(address))
                .flatMap(ProbeState::reconnectedAt)
                .filter(reconnectedAt -> now.minus(reconnectedAt).compareTo(HEARTBEAT_GRACE_PERIOD) <= 0)
                .isPresent();
    }
}
