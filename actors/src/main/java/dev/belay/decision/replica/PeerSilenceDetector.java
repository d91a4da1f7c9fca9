package dev.belay.decision.replica;

import java.time.Duration;

/**
 * Whether the other server of a pair is still heard, as one of the two counts it, on its own clock
 * that never jumps. Silence proves nothing: it lets this one ask whether it may go on alone.
 *
 * @param lastHeartbeatAt when the other was heard last
 * @param lastCheckAt when this was looked at last
 * @param reported that it is silent
 */
public record PeerSilenceDetector(Duration lastHeartbeatAt, Duration lastCheckAt, boolean reported) {
    /**
     * @param becameSilent the other has just fallen silent
     */
    public record CheckResult(PeerSilenceDetector next, boolean becameSilent) {}

    public static PeerSilenceDetector startingAt(Duration now) {
        return new PeerSilenceDetector(now, now, false);
    }

    public PeerSilenceDetector onHeartbeat(Duration now) {
        return new PeerSilenceDetector(now, lastCheckAt, false);
    }

    /**
     * Whoever did not look for long was away itself: what came meanwhile is still in its queue, so
     * it counts afresh.
     */
    public CheckResult check(Duration now, Duration timeout) {
        if (now.minus(lastCheckAt).compareTo(timeout.dividedBy(2)) > 0) {
            return new CheckResult(new PeerSilenceDetector(now, now, reported), false);
        }
        boolean isSilent = now.minus(lastHeartbeatAt).compareTo(timeout) > 0;
        return new CheckResult(new PeerSilenceDetector(lastHeartbeatAt, now, reported || isSilent), isSilent && !reported);
    }
}
