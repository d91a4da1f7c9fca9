package dev.belay.decision;

import java.time.Instant;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * State that exists once per cluster and has no actions, such as the list of images.
 *
 * @param region the sharding region of its entity. Like {@code id}, it is fixed once released
 * @param id the entity's name, and the second part of its persistence ID
 * @param summary what the log shows of a state
 * @param <I> inputs
 * @param <E> events
 * @param <S> state
 */
public record Singleton<I, E, S>(
        String region,
        String id,
        Class<E> eventType,
        S emptyState,
        Rules<I, E, S> rules,
        BiFunction<S, E, S> apply,
        Function<S, String> summary) {
    public Singleton(
            String region,
            String id,
            Class<E> eventType,
            S emptyState,
            Rules<I, E, S> rules,
            BiFunction<S, E, S> apply) {
        this(region, id, eventType, emptyState, rules, apply, String::valueOf);
    }

    /** A pure decision function. */
    public interface Rules<I, E, S> {
        Decision<E, Void> decide(S state, Instant at, I input);
    }

    public String persistenceId() {
        return "cluster|" + id;
    }
}
