package dev.belay.decision.alert;

import dev.belay.decision.status.Concern;
import java.time.Instant;

/**
 * A message about a problem.
 *
 * @param concern the problem; when it is over, as it was last reported
 * @param begun tells this occurrence from others of the same problem. All messages about it have
 *     the same, nearly always also those of another node
 */
public record Alert(Occasion occasion, Concern concern, Instant begun) {
    public enum Occasion {
        OPENED,
        WORSENED,
        RESOLVED,
        /** The problem no longer applies, but was not fixed: its VM was stopped, for example. */
        CLOSED
    }

    public boolean over() {
        return occasion == Occasion.RESOLVED || occasion == Occasion.CLOSED;
    }

    public String title() {
        return switch (occasion) {
            case OPENED, WORSENED -> concern.title();
            case RESOLVED -> "Resolved: " + concern.title();
            case CLOSED -> "Closed: " + concern.title();
        };
    }
}
