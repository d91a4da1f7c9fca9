package dev.belay.entity;

import dev.belay.decision.Decision;
import java.util.function.Function;

/** The reply of an entity (an event-sourced actor) to a request. */
public sealed interface Reply<S> {
    /**
     * The requested change has been persisted or was already in effect.
     *
     * @param state the entity's resulting state
     */
    record Done<S>(S state) implements Reply<S> {}

    record Refused<S>(Decision.Reason reason, String message) implements Reply<S> {}

    /** Transforms the state of a successful reply. A refusal is returned unchanged. */
    default <T> Reply<T> map(Function<S, T> transform) {
        return switch (this) {
            case Done<S>(var state) -> new Done<>(transform.apply(state));
            case Refused<S>(var reason, var message) -> new Refused<>(reason, message);
        };
    }

    static <S> Reply<S> conflict(String message) {
        return new Refused<>(Decision.Reason.CONFLICT, message);
    }
}
