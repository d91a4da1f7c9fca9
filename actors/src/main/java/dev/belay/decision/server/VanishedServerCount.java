package dev.belay.decision.server;

import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * How many servers went at once, as one node sees it: the network is likelier to fail than most of
 * them together (safety.md 16).
 *
 * @param vanished that went within the window, the lost one included, and those of them that have
 *     only just come back
 * @param total those, and all that still answer
 */
public record VanishedServerCount(int vanished, int total) {

    /**
     * @param livenessByServer every server that there is
     * @param states what the journal knows of them
     * @param now on the looker's own clock
     * @param window servers that vanish within this time of each other have vanished at once
     */
    public static VanishedServerCount of(
            ServerName lostServer,
            Map<ServerName, ServerLiveness> livenessByServer,
            Map<ServerName, ServerState> states,
            Duration now,
            Duration window) {
        var lostAt = Optional.ofNullable(livenessByServer.get(lostServer)).flatMap(ServerLiveness::unresponsiveSince).orElse(now);
        int vanished = 1;
        int responding = 0;
        for (var other : livenessByServer.entrySet()) {
            if (other.getKey().equals(lostServer)) {
                continue;
            }
            if (other.getValue().vanishedWith(lostAt, now, window)
                    && mayHaveVanished(states.get(other.getKey()), other.getValue())) {
                vanished++;
            } else if (other.getValue().unresponsiveSince().isEmpty()) {
                responding++;
            }
        }
        return new VanishedServerCount(vanished, vanished + responding);
    }

    /**
     * One that was fenced before this node ever saw it, or never joined, went long ago and says
     * nothing about this node's eyes.
     */
    private static boolean mayHaveVanished(@Nullable ServerState state, ServerLiveness liveness) {
        return (state != null && ServerState.live(state).isPresent())
                || (state instanceof ServerState.Registered && liveness.everUp());
    }
}
