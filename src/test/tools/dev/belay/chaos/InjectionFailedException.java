package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;

/**
 * Thrown when an attempt to inject a fault was rejected, or its outcome is unknown. The fault may
 * have taken effect anyway, so the exception carries an undo action.
 */
final class InjectionFailedException extends RuntimeException {
    private final transient Action undoAction;

    InjectionFailedException(RuntimeException cause, Action undoAction) {
        super(cause.getMessage(), cause);
        this.undoAction = undoAction;
    }

    Action undoAction() {
        return undoAction;
    }

    /**
     * Runs {@code action} and returns {@code undoAction}.
     *
     * @throws InjectionFailedException if {@code action} fails. The caller must then run the
     *     exception's undo action.
     */
    static Action attemptWithUndo(Action action, Action undoAction) {
        try {
            action.run();
            return undoAction;
        } catch (RuntimeException e) {
            throw new InjectionFailedException(e, undoAction);
        }
    }
}
