package dev.belay.chaos;

import dev.belay.chaos.TestedCluster.Mending;

/** A fault or an order that was refused, or of which nobody knows whether it will come yet. */
final class NotDone extends RuntimeException {
    private final transient Mending undoing;

    /**
     * @param undoing undoes the fault or order, should it come after all
     */
    NotDone(RuntimeException cause, Mending undoing) {
        super(cause.getMessage(), cause);
        this.undoing = undoing;
    }

    Mending undoing() {
        return undoing;
    }

    /**
     * Does something, and returns its opposite.
     *
     * @throws NotDone with the opposite, which has to be done all the same
     */
    static Mending attempt(Mending what, Mending opposite) {
        try {
            what.mend();
            return opposite;
        } catch (RuntimeException e) {
            throw new NotDone(e, opposite);
        }
    }
}
