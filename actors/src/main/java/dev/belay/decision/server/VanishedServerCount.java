package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * How many servers became unresponsive (vanished) at about the same time, from one node's point of
 * view. If most servers vanished together, the cause is probably a network failure, and no server
 * is fenced (safety rule 16).
 *
 * @param vanished the number of vanished servers, including any that have just begun to respond
 *     again
 * @param total the vanished servers plus those that still respond
 */
public record VanishedServerCount(int vanished, int total) {

    /**
     * Counts {@code lostServer} and the servers that vanished together with it.
     *
     * @param livenessByServer this node's observations of all servers
     * @param now this node's monotonic time
     * @param window servers that vanish within this time of each other count as vanishing together
     */
    public static VanishedServerCount of(
            ServerName lostServer,
            Map<ServerName, ServerLiveness> livenessByServer,
            Map<ServerName, ServerState> states,
            Duration now,
            Duration window) {
        var lostAt =
                Optional.ofNullable(livenessByServer.get(lostServer))
                        .flatMap(ServerLiveness::unresponsiveSince)
                        .orElse(now);
        int vanished = 1;
        int responding = 0;
        for (var entry : livenessByServer.entrySet()) {
            if (entry.getKey().equals(lostServer)) {
                continue;
            }
            if (entry.getValue().vanishedAtAboutSameTime(lostAt, now, window)
                    && isAbsenceSignificant(states.get(entry.getKey()), entry.getValue())) {
                vanished++;
            } else if (entry.getValue().unresponsiveSince().isEmpty()) {
                responding++;
            }
        }
        return new VanishedServerCount(vanished, vanished + responding);
    }

    /**
     * Returns false for a server that never joined, or that was fenced before this node ever saw it
     * running. The absence of such a server is no evidence of a network failure.
     */
    private static boolean isAbsenceSignificant(
            @Nullable ServerState state, ServerLiveness liveness) {
        return (state != null && ServerState.asLive(state).isPresent())
                || (state instanceof ServerState.Registered && liveness.wasEverUp());
    }
}
