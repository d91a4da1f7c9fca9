package dev.belay.server;

import dev.belay.decision.Component;
import java.time.Duration;
import java.util.List;

/** Checks the health of one kind of server component, such as uplinks or drives. */
public interface Sensor {
    /** Returns the name used in messages and for the sensor's thread. */
    String name();

    Duration pollInterval();

    /**
     * Registers a listener for changes, and returns whether the sensor has them to report. If so,
     * it is rarely polled while all is well.
     */
    default boolean notifyOnChange(Runnable listener) {
        return false;
    }

    /**
     * Returns the components that are known to exist, so that they can be reported even if the
     * first poll hangs.
     */
    default List<Component> knownComponents() {
        return List.of();
    }

    /**
     * Returns the current state of all components of this kind. This method is always called on the
     * sensor's own thread. It may block for as long as a component hangs; the caller detects the
     * delay and treats it as a health problem.
     */
    List<Component> poll();
}
