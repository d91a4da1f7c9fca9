package dev.belay.decision;

import java.util.List;

/**
 * The result of one step of a state machine that runs on a server: the next state, and the commands
 * to execute in order. If a command fails, the remaining commands and the next state are discarded,
 * and the input is delivered again later.
 */
public record Transition<S, C>(S state, List<C> commands) {
    public Transition {
        commands = List.copyOf(commands);
    }

    @SafeVarargs
    public static <S, C> Transition<S, C> of(S state, C... commands) {
        return new Transition<>(state, List.of(commands));
    }
}
