package dev.belay.entity;

import dev.belay.decision.Decision;
import java.util.function.Function;

/** What an entity answers to whoever asked it for something. */
public sealed interface Reply<S> {
    /** What was asked for is stored, or was so already. */
    record Done<S>(S state) implements Reply<S> {}

    record Refused<S>(Decision.Reason reason, String message) implements Reply<S> {}

    /** Transforms the state, and passes a refusal on. */
    default <T> Reply<T> map(Function<S, T> transform) {
        return switch (this) {
            case Done<S>(var state) -> new Done<>(transform.apply(state));
            case Refused<S>(var reason, var message) -> new Refused<>(reason, message);
        };
    }

    /** Refuses a request that the current state does not allow. */
    static <S> Reply<S> conflict(String message) {
        return new Refused<>(Decision.Reason.CONFLICT, message);
    }
}
