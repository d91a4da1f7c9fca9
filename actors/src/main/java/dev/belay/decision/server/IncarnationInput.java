package dev.belay.decision.server;

import dev.belay.model.Incarnation;

/** What the core of a server's node is told. */
public sealed interface IncarnationInput {
    /** The hypervisor knows what runs. */
    record Reattached() implements IncarnationInput {}

    /** It is time to ask again. */
    record Tick() implements IncarnationInput {}

    /** From the server's entity. */
    record Admitted(Incarnation incarnation) implements IncarnationInput {}

    /**
     * From the server's entity: end what incarnations up to this one left.
     *
     * @param fenced otherwise a node that serves it need not: its own join is on the way
     */
    record CleanUp(Incarnation upTo, boolean fenced) implements IncarnationInput {}

    /** Nothing that Belay started runs here any more. */
    record CleanupCompleted() implements IncarnationInput {}

    /** Not everything could be ended: something may still run. */
    record CleanupFailed() implements IncarnationInput {}

    /** The quorum says that this incarnation has no lease any more. */
    record LeaseRefused(Incarnation incarnation) implements IncarnationInput {}

    /** The system is being shut down, and what could move has left. */
    record Leave() implements IncarnationInput {}

    /** No guest runs here any more, or none that can be shut down. */
    record GuestsShutDown() implements IncarnationInput {}
}
