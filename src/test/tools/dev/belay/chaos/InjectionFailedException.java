package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;

/** Thrown when a fault or request was rejected, or its outcome is unknown. */
final class InjectionFailedException extends RuntimeException {
    private final transient Action undo;

    /** Creates the exception. The undo action is needed because the fault may still take effect. */
    InjectionFailedException(RuntimeException cause, Action undo) {
        super(cause.getMessage(), cause);
        this.undo = undo;
    }

    Action undo() {
        return undo;
    }

    /**
     * Runs {@code action} and returns {@code undo}.
     *
     * @throws InjectionFailedException if the action fails. The caller must then run the
     *     exception's {@link #undo()} action.
     */
    static Action attempt(Action action, Action undo) {
        try {
            action.run();
            return undo;
        } catch (RuntimeException e) {
            throw new InjectionFailedException(e, undo);
        }
    }
}
