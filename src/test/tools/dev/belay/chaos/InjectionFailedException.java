package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;

/** Thrown when a fault or request was rejected, or its outcome is unknown. */
final class InjectionFailedException extends RuntimeException {
    private final transient Action undoAction;

    /** Creates the exception. The undo action is needed because the fault may still take effect. */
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
     * @throws InjectionFailedException if the action fails. The caller must then run the
     *     exception's {@link #undoAction()} action.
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
