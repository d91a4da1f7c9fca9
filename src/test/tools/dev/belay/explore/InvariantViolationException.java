package dev.belay.explore;

/** A law of {@link Invariants} does not hold; the message says which and how. */
final class InvariantViolationException extends RuntimeException {
    InvariantViolationException(String message) {
        super(message);
    }
}
