package dev.belay.cluster.beacon;

/**
 * What the beacons show about one peer. A slow peer sends its beacons late, while a bad network
 * loses some, so gaps in their numbers tell the two apart.
 *
 * @param missed the number of this node's latest beacons that the peer has not echoed, beyond its
 *     allowance. Unlike a time, it does not grow while this node itself is stalled.
 * @param lateTicks the number of consecutive ticks at which an echo was outstanding
 * @param probation how many more beacons must arrive without a gap before a loss is forgotten
 */
record Contact(Beacon latest, long missed, int lateTicks, int probation) {
    static final int PROBATION_BEACONS = 25;

    /** One echo may just be crossing the next beacon. */
    static final int OVERDUE_AFTER_MISSED = 2;

    static final int SILENT_AFTER_MISSED = 4;

    /** The cluster handles the loss of a node within ten seconds. */
    static final int LOSS_HANDLED_AFTER_MISSED = SILENT_AFTER_MISSED + 50;

    private static final int DELAYED_AFTER_TICKS = 10;
    private static final long NEVER_ECHOED = Long.MAX_VALUE;

    static Contact first(Beacon beacon) {
        return new Contact(beacon, NEVER_ECHOED, 0, 0);
    }

    Contact afterReceiving(Beacon beacon, boolean expectsGaps) {
        if (beacon.session() != latest.session()) {
            return first(beacon);
        }
        long step = beacon.sequence() - latest.sequence();
        return step <= 0
                ? this
                : new Contact(
                        beacon,
                        missed,
                        lateTicks,
                        step == 1 || expectsGaps ? Math.max(0, probation - 1) : PROBATION_BEACONS);
    }

    Contact afterTick(long lastSent) {
        long outstanding = lastSent - latest.echo();
        long unexcused =
                outstanding < 0 ? NEVER_ECHOED : Math.max(0, outstanding - latest.allowance());
        return new Contact(
                latest,
                unexcused,
                unexcused == 0 ? 0 : Math.min(DELAYED_AFTER_TICKS, lateTicks + 1),
                probation);
    }

    /** Returns whether no beacon was lost recently, in either direction. */
    boolean isLossless() {
        return probation == 0 && latest.isLossless();
    }

    boolean isStarved() {
        return latest.allowance() > 0;
    }

    boolean isOverdue() {
        return missed >= OVERDUE_AFTER_MISSED;
    }

    boolean wasJustLost() {
        return missed >= SILENT_AFTER_MISSED && missed < LOSS_HANDLED_AFTER_MISSED;
    }

    /** Returns whether there is neither loss nor delay. */
    boolean isPrompt() {
        return isLossless() && !isOverdue() && lateTicks < DELAYED_AFTER_TICKS;
    }
}
