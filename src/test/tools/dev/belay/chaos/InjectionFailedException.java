package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;

/** A fault or an order that was refused, or of which nobody knows whether it will come yet. */
final class InjectionFailedException extends RuntimeException {
    private final transient Action undo;

    /**
     * @param undo undoes the fault or order, should it come after all
     */
    InjectionFailedException(RuntimeException cause, Action undo) {
        super(cause.getMessage(), cause);
        this.undo = undo;
    }

    Action undo() {
        return undo;
    }

    /**
     * Does something, and returns its opposite.
     *
     * @throws InjectionFailedException with the opposite, which has to be done all the same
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
