package dev.belay.health;

import dev.belay.decision.Component.Kind;
import java.io.IOException;
import java.util.List;

/** A server's management controller. */
interface Bmc {
    int MAX_READINGS = 256;

    /**
     * The state of a power supply or fan.
     *
     * @param position tells readings of the same name apart
     * @param isSeated whether the reading says that a part is in its bay
     */
    record Reading(
            Kind kind,
            String name,
            String position,
            boolean isSeated,
            State state,
            String problem) {}

    enum State {
        WORKING,
        FAULTY,
        /** The bay is empty, or the sensor reports only faults. */
        SILENT,
        UNREADABLE
    }

    /** Blocks for a limited time. An exception's message is written for the operator. */
    List<Reading> read() throws IOException;

    /** Returns whether a part that the last read omitted was removed. */
    boolean listsEveryPart();
}
