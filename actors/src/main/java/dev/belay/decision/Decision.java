package dev.belay.decision;

import java.util.List;

/**
 * The result of passing an input to a state machine.
 *
 * @param <E> the type of the events to store
 * @param <A> the type of the side effects to run
 */
public sealed interface Decision<E, A> {
    /** The input was accepted. The actions run only after the events, if any, are stored. */
    record Accepted<E, A>(List<E> events, List<A> actions) implements Decision<E, A> {
        public Accepted {
            events = List.copyOf(events);
            actions = List.copyOf(actions);
        }
    }

    /** The input was deliberately ignored, for example because it is a duplicate or is stale. */
    record Ignored<E, A>(String reason) implements Decision<E, A> {}

    /** The input was a request that cannot be carried out now. Nothing changes. */
    record Rejected<E, A>(Reason reason, String message) implements Decision<E, A> {}

    /** The category of a rejection, from which the API derives its response status. */
    enum Reason {
        /** No VM or server has the given name. */
        NOT_FOUND,
        EXISTS,
        /** The request is not allowed in the current state. */
        CONFLICT,
        UNSUPPORTED
    }

    static <E, A> Decision<E, A> accepted(E event) {
        return new Accepted<>(List.of(event), List.of());
    }

    static <E, A> Rejected<E, A> conflict(String message) {
        return new Rejected<>(Reason.CONFLICT, message);
    }

    static <E, A> Rejected<E, A> unsupported(String message) {
        return new Rejected<>(Reason.UNSUPPORTED, message);
    }
}
