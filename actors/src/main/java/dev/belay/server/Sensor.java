package dev.belay.server;

import dev.belay.decision.Component;
import java.time.Duration;
import java.util.List;

/** Looks at parts of this server of one kind. */
public interface Sensor {
    /** For people, and its thread. */
    String name();

    /** Between two looks. */
    Duration pollInterval();

    /** Parts that are there for certain: one that hangs from the first look on is told, too. */
    default List<Component> knownComponents() {
        return List.of();
    }

    /**
     * What it sees now, of all parts of its kind. May block for as long as a part hangs: a look
     * that is not answered is a reading, too. Always called by the same thread, its own.
     */
    List<Component> poll();
}
