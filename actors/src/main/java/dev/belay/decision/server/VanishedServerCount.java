package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * How many servers vanished at about the same time, from one node's point of view. If most servers
 * vanished together, the cause is probably a network failure, and none is fenced (safety.md 16).
 *
 * @param vanished counts the lost server and the servers that vanished with it, even if they have
 *     just returned
 * @param total the vanished servers plus those that still respond
 */
public record VanishedServerCount(int vanished, int total) {

    /**
     * Counts the servers that vanished together with the given server.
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
        for (var other : livenessByServer.entrySet()) {
            if (other.getKey().equals(lostServer)) {
                continue;
            }
            if (other.getValue().vanishedAtAboutSameTime(lostAt, now, window)
                    && isAbsenceSignificant(states.get(other.getKey()), other.getValue())) {
                vanished++;
            } else if (other.getValue().unresponsiveSince().isEmpty()) {
                responding++;
            }
        }
        return new VanishedServerCount(vanished, vanished + responding);
    }

    /**
     * Excludes servers that never joined, or were fenced before this node saw them. Their absence
     * is no evidence about this node's connectivity.
     */
    private static boolean isAbsenceSignificant(@Nullable ServerState state, ServerLiveness liveness) {
        return (state != null && ServerState.asLive(state).isPresent())
                || (state instanceof ServerState.Registered && liveness.wasEverUp());
    }
}
