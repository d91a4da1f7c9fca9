package dev.belay.system;

import java.util.Optional;
import java.util.function.Predicate;

/** For Awaitility's {@code during}: the same as at the look before. */
final class Unchanged<T> implements Predicate<T> {
    private Optional<T> previous = Optional.empty();

    @Override
    public boolean test(T value) {
        var isUnchanged = previous.filter(value::equals).isPresent();
        previous = Optional.of(value);
        return isUnchanged;
    }
}
