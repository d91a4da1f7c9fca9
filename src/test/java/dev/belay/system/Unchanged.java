package dev.belay.system;

import java.util.Optional;
import java.util.function.Predicate;

/**
 * Matches a value that equals the previously polled value, for use with Awaitility's {@code
 * during}.
 */
final class Unchanged<T> implements Predicate<T> {
    private Optional<T> previous = Optional.empty();

    @Override
    public boolean test(T value) {
        var isUnchanged = previous.filter(value::equals).isPresent();
        previous = Optional.of(value);
        return isUnchanged;
    }
}
