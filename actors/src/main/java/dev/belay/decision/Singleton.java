package dev.belay.decision;

import java.time.Instant;
import java.util.function.BiFunction;

/**
 * State that exists once per cluster and has no actions, such as the list of images.
 *
 * @param region the sharding region of its entity. Like {@code id}, it is fixed once released
 * @param id the entity's name, and the second part of its persistence ID
 * @param <I> inputs
 * @param <E> events
 * @param <S> state
 */
public record Singleton<I, E, S>(
        String region,
        String id,
        Class<E> events,
        S empty,
        Rules<I, E, S> rules,
        BiFunction<S, E, S> apply) {
    /** A pure decision function. */
    public interface Rules<I, E, S> {
        Decision<E, Void> decide(S state, Instant at, I input);
    }

    public String persistenceId() {
        return "cluster|" + id;
    }
}
