package dev.belay.decision.site;

import java.time.Instant;
import java.util.Optional;

/**
 * What a standby's server knows about it.
 *
 * @param pointAt the time that the newest whole point shows
 * @param activeAt when a transfer last made progress
 * @param percent present during a transfer
 * @param problem why the last transfer failed, or empty
 * @param obstacle why it could not start on its server, or empty
 * @param lastBytes what the last complete transfer sent in both directions
 */
public record StandbyStatus(
        String id,
        Optional<Instant> pointAt,
        Optional<Instant> activeAt,
        Optional<Integer> percent,
        String problem,
        String obstacle,
        long lastBytes,
        long lastMillis) {
    public static StandbyStatus unknown(String id, String problem) {
        return new StandbyStatus(
                id, Optional.empty(), Optional.empty(), Optional.empty(), problem, "", 0, 0);
    }
}
