package dev.belay.decision.alert;

import dev.belay.model.WireName;
import dev.belay.decision.status.Concern;
import java.time.Instant;

/**
 * A message about a problem.
 *
 * @param concern the problem; when it is over, as it was last reported
 * @param startedAt tells this occurrence from others of the same problem. All messages about it have
 *     the same, nearly always also those of another node
 */
public record Alert(@WireName("occasion") Transition transition, Concern concern, @WireName("begun") Instant startedAt) {
    public enum Transition {
        OPENED,
        WORSENED,
        RESOLVED,
        /** The problem no longer applies, but was not fixed: its VM was stopped, for example. */
        CLOSED
    }

    public boolean hasEnded() {
        return transition == Transition.RESOLVED || transition == Transition.CLOSED;
    }

    public String title() {
        return switch (transition) {
            case OPENED, WORSENED -> concern.title();
            case RESOLVED -> "Resolved: " + concern.title();
            case CLOSED -> "Closed: " + concern.title();
        };
    }
}
