package dev.belay.decision.alert;

import dev.belay.decision.status.Concern;
import dev.belay.model.WireName;
import java.time.Instant;

/**
 * A notification that a problem has started, worsened or ended.
 *
 * @param concern the problem, or its last reported state if it has ended
 * @param startedAt identifies this occurrence of the problem. All alerts for one occurrence have
 *     the same value. That almost always holds even if different nodes send them.
 */
public record Alert(
        @WireName("occasion") Transition transition,
        Concern concern,
        @WireName("begun") Instant startedAt) {
    public enum Transition {
        OPENED,
        WORSENED,
        RESOLVED,
        /** The problem no longer applies, but was not fixed: its VM was stopped, for example. */
        CLOSED
    }

    public boolean isResolution() {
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
