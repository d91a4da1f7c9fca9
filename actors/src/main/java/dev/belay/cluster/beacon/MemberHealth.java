package dev.belay.cluster.beacon;

import java.util.Optional;

/**
 * Decides whether one cluster member is reachable, and when it needs a Pekko heartbeat. Lossless
 * beacons stand in for heartbeats, so a member whose actors are merely slow stays reachable. After
 * a loss, only a heartbeat shows that the TCP connection has recovered. All values count beacon
 * ticks.
 *
 * @param silence the age of the latest sign of life
 * @param unanswered how long a heartbeat's reply has been awaited, or 0
 * @param needsReply whether beacons were lost since the last reply
 * @param reconnecting for how long beacons have arrived again since then
 * @param unexcused for how much of the end of that wait both nodes have had CPU time
 * @param isNew whether the member has never replied
 */
record MemberHealth(
        long silence,
        int unanswered,
        boolean needsReply,
        int reconnecting,
        int unexcused,
        boolean isNew) {
    /** A new member gets extra time for the first connection. */
    static final MemberHealth INITIAL = new MemberHealth(-4, 0, false, 0, 0, true);

    /** Actors that have CPU time and do not answer for 5 s are stuck, or their port is blocked. */
    static final int MAX_UNANSWERED = 25;

    static final int MAX_UNANSWERED_IF_SLOW = 750;

    static final int MAX_RECONNECTING = 25;

    private static final int RESEND_TICKS_WHILE_SLOW = 10;

    /**
     * Returns the state after a tick.
     *
     * @param contact empty unless the beacons come from this member's process
     * @param isCheckDue whether to ask for a heartbeat even if the beacons are fine
     * @param isStarved whether this node lacks CPU time
     */
    MemberHealth afterTick(
            Optional<Contact> contact, boolean hasReplied, boolean isCheckDue, boolean isStarved) {
        int waited = hasReplied ? 0 : unanswered;
        boolean isSlow = isNew || isStarved || contact.filter(Contact::isStarved).isPresent();
        int waitedWithCpu = hasReplied || isSlow ? 0 : unexcused;
        boolean isStuck = waitedWithCpu >= MAX_UNANSWERED || waited >= MAX_UNANSWERED_IF_SLOW;
        boolean sawLoss =
                contact.filter(beacons -> !beacons.isLossless()).isPresent()
                        || (needsReply && !hasReplied);
        long beaconAge =
                contact.filter(_ -> !sawLoss && !isStuck)
                        .map(Contact::missed)
                        .orElse(Long.MAX_VALUE);
        boolean awaitsReply = waited > 0 || isCheckDue || beaconAge >= Contact.OVERDUE_AFTER_MISSED;

        boolean isHeard = contact.filter(beacons -> !beacons.isOverdue()).isPresent();
        int heardAgain = isHeard || reconnecting > 0 ? reconnecting + 1 : 0;
        return new MemberHealth(
                hasReplied ? 0 : Math.min(silence + 1, beaconAge),
                awaitsReply ? waited + 1 : 0,
                sawLoss,
                sawLoss && !hasReplied && silence >= Contact.OVERDUE_AFTER_MISSED ? heardAgain : 0,
                awaitsReply ? waitedWithCpu + 1 : 0,
                isNew && !hasReplied);
    }

    /** Returns whether the member is back after an outage, and TCP still needs time to notice. */
    boolean isReconnecting() {
        return reconnecting > 0 && reconnecting <= MAX_RECONNECTING;
    }

    /** More heartbeats would only add to the work of a member that is known to be alive. */
    boolean shouldSendHeartbeat() {
        return unanswered > 0 && (silence != 0 || unanswered % RESEND_TICKS_WHILE_SLOW == 1);
    }
}
