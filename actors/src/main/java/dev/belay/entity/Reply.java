package dev.belay.entity;

import dev.belay.decision.Decision;
import dev.belay.model.Since;
import java.util.function.Function;

/** The reply of an entity (an event-sourced actor) to a request. */
public sealed interface Reply<S> {
    /**
     * The requested change has been persisted or was already in effect.
     *
     * @param state the entity's resulting state
     */
    record Done<S>(S state) implements Reply<S> {}

    /**
     * Nothing was changed.
     *
     * @param isPremature whether the entity has yet to learn of what permits the request, so that
     *     the sender must repeat it
     */
    record Refused<S>(Decision.Reason reason, String message, @Since(5) boolean isPremature)
            implements Reply<S> {
        public Refused(Decision.Reason reason, String message) {
            this(reason, message, false);
        }
    }

    /** Transforms the state of a successful reply. A refusal is returned unchanged. */
    default <T> Reply<T> map(Function<S, T> transform) {
        return switch (this) {
            case Done<S>(var state) -> new Done<>(transform.apply(state));
            case Refused<S>(var reason, var message, var isPremature) ->
                    new Refused<>(reason, message, isPremature);
        };
    }

    static <S> Reply<S> conflict(String message) {
        return new Refused<>(Decision.Reason.CONFLICT, message);
    }
}
