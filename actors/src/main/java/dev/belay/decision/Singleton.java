package dev.belay.decision;

import java.time.Instant;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * Defines an event-sourced entity that exists once per cluster and has no side effects. The list of
 * images is an example. This is not a Pekko Cluster Singleton.
 *
 * @param region the entity's sharding region, which must stay the same in all Belay releases
 * @param id the entity's name and the second part of its persistence ID; it must also stay the same
 *     in all releases
 * @param summarizer formats a state for logging
 * @param <I> the input type
 * @param <E> the event type
 * @param <S> the state type
 */
public record Singleton<I, E, S>(
        String region,
        String id,
        Class<E> eventType,
        S emptyState,
        Rules<I, E, S> rules,
        BiFunction<S, E, S> eventHandler,
        Function<S, String> summarizer) {
    public Singleton(
            String region,
            String id,
            Class<E> eventType,
            S emptyState,
            Rules<I, E, S> rules,
            BiFunction<S, E, S> eventHandler) {
        this(region, id, eventType, emptyState, rules, eventHandler, String::valueOf);
    }

    /** A pure decision function. */
    public interface Rules<I, E, S> {
        Decision<E, Void> decide(S state, Instant at, I input);
    }

    public String persistenceId() {
        return "cluster|" + id;
    }
}
