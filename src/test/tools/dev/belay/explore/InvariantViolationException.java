package dev.belay.explore;

/** Thrown when a simulated cluster violates one of the {@link Invariants}. */
final class InvariantViolationException extends RuntimeException {
    InvariantViolationException(String message) {
        super(message);
    }
}
