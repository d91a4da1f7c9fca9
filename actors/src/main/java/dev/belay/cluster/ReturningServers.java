package dev.belay.cluster;

import dev.belay.decision.server.Presence.ConnectResult;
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
public final class ReturningServers extends Setup {
    /** TCP repeats a lost packet after about 3 s, and next after 6 s. This outlasts that gap. */
    static final Duration UNTIL_HEARTBEATS = Duration.ofSeconds(5);

    /**
     * @param run names the process that answered last
     * @param isSilent whether the last look got no answer
     * @param back when that process first answered after a silence, since its last heartbeats. A
     *     further silence does not begin the wait anew, so that it has an end
     */
    private record Seen(String run, boolean isSilent, Optional<Duration> back) {
        Optional<Duration> backWithAnswerAt(Duration now) {
            return isSilent && back.isEmpty() ? Optional.of(now) : back;
        }
    }

    private final Map<String, Seen> byAddress = new HashMap<>();

    /**
     * Notes a look at a server's lifeline.
     *
     * @param run names the process that answered, if one did
     * @param now on a clock that never jumps
     */
    synchronized void see(
            String address, ConnectResult result, Optional<String> run, Duration now) {
        if (run.isPresent()) {
            var back =
                    Optional.ofNullable(byAddress.get(address))
                            .filter(last -> last.run().equals(run.get()))
                            .flatMap(last -> last.backWithAnswerAt(now));
            byAddress.put(address, new Seen(run.get(), false, back));
        } else if (result == ConnectResult.SILENT) {
            byAddress.computeIfPresent(
                    address, (_, last) -> new Seen(last.run(), true, last.back()));
        } else {
            byAddress.remove(address);
        }
    }

    /** Notes that a server's heartbeats reach this node, so that nobody waits for them. */
    synchronized void heartbeatsCome(String address) {
        byAddress.computeIfPresent(
                address, (_, last) -> new Seen(last.run(), last.isSilent(), Optional.empty()));
    }

    synchronized boolean contains(String address, Duration now) {
        return Optional.ofNullable(byAddress.get(address))
                .flatMap(Seen::back)
                .filter(back -> now.minus(back).compareTo(UNTIL_HEARTBEATS) <= 0)
                .isPresent();
    }
}
