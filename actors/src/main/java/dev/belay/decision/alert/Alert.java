package dev.belay.decision.alert;

import dev.belay.decision.status.Concern;
import dev.belay.model.WireName;
import java.time.Instant;

/**
 * A notification that a problem has started, worsened or ended.
 *
 * @param concern the problem, or its last reported state if it has ended
 * @param startedAt identifies this occurrence of the problem. All alerts for one occurrence
 *     normally have the same value. Alerts from different nodes occasionally disagree.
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

    /** Returns whether the problem has ended, even if it was not fixed. */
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
