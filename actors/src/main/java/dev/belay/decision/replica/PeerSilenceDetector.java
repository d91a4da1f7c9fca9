package dev.belay.decision.replica;

import java.time.Duration;

/**
 * Detects missing heartbeats between two servers that replicate a VM. Times are readings of the
 * local monotonic clock. Silence does not prove that the peer has failed. It only lets this server
 * ask for permission to continue alone.
 *
 * @param hasReportedSilence whether the current silence has already been reported
 */
public record PeerSilenceDetector(
        Duration lastHeartbeatAt, Duration lastCheckAt, boolean hasReportedSilence) {
    public record CheckResult(PeerSilenceDetector updatedDetector, boolean becameSilent) {}

    public static PeerSilenceDetector startingAt(Duration now) {
        return new PeerSilenceDetector(now, now, false);
    }

    public PeerSilenceDetector onHeartbeat(Duration now) {
        return new PeerSilenceDetector(now, lastCheckAt, false);
    }

    /**
     * Checks whether the peer has timed out. The timeout starts over after a long gap between
     * checks. Such a gap means that this process was stalled, and may not yet have read heartbeats
     * that arrived in time.
     */
    public CheckResult check(Duration now, Duration timeout) {
        if (now.minus(lastCheckAt).compareTo(timeout.dividedBy(2)) > 0) {
            return new CheckResult(new PeerSilenceDetector(now, now, hasReportedSilence), false);
        }
        boolean isSilent = now.minus(lastHeartbeatAt).compareTo(timeout) > 0;
        return new CheckResult(
                new PeerSilenceDetector(lastHeartbeatAt, now, hasReportedSilence || isSilent),
                isSilent && !hasReportedSilence);
    }
}
