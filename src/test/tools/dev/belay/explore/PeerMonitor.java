package dev.belay.explore;

import dev.belay.decision.replica.PeerSilenceDetector;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import java.time.Duration;
import java.util.Optional;

/**
 * Models how a replica monitors its peer's heartbeats. It wraps the production {@link
 * PeerSilenceDetector}, with one second per tick.
 *
 * <p>A replica can extend its own watchdog deadline by asking the peer to confirm that lockstep is
 * intact.
 *
 * @param detector empty on a secondary until the first heartbeat arrives, because the primary may
 *     not be in lockstep yet
 * @param extensionRequestedAt the tick at which the replica asked for an extension, or empty if no
 *     reply is outstanding
 */
record PeerMonitor(
        ActivePair pair,
        Optional<PeerSilenceDetector> detector,
        Optional<Integer> extensionRequestedAt) {
    private static final Duration TIMEOUT = Duration.ofSeconds(WorldConfig.HEARTBEAT_TIMEOUT_TICKS);

    record CheckResult(PeerMonitor next, boolean becameSilent) {}

    static PeerMonitor of(ActivePair pair, int tick) {
        return new PeerMonitor(
                pair,
                pair.isLocalPrimary()
                        ? Optional.of(PeerSilenceDetector.startingAt(toDuration(tick)))
                        : Optional.empty(),
                Optional.empty());
    }

    static PeerMonitor keepIfSamePair(PeerMonitor previous, PeerMonitor current) {
        return previous.pair.local().equals(current.pair.local())
                        && previous.pair.peer().equals(current.pair.peer())
                ? previous
                : current;
    }

    private static Duration toDuration(int tick) {
        return Duration.ofSeconds(tick);
    }

    boolean sendsHeartbeatsTo(ActivePair otherPair) {
        return detector.isPresent()
                && pair.local().equals(otherPair.peer())
                && pair.peer().equals(otherPair.local());
    }

    CheckResult check(int tick, boolean heartbeatReceived) {
        var now = toDuration(tick);
        if (heartbeatReceived) {
            return new CheckResult(
                    withDetector(
                            detector.map(current ->
                                            current.onHeartbeat(now)
                                                    .check(now, TIMEOUT)
                                                    .updatedDetector())
                                    .orElseGet(() -> PeerSilenceDetector.startingAt(now))),
                    false);
        }
        if (detector.isEmpty()) {
            return new CheckResult(this, false);
        }
        var result = detector.get().check(now, TIMEOUT);
        return new CheckResult(withDetector(result.updatedDetector()), result.becameSilent());
    }

    private PeerMonitor withDetector(PeerSilenceDetector newDetector) {
        return new PeerMonitor(pair, Optional.of(newDetector), extensionRequestedAt);
    }

    PeerMonitor withExtensionRequestedAt(Optional<Integer> requestedAt) {
        return new PeerMonitor(pair, detector, requestedAt);
    }

    boolean hasReportedSilence() {
        return detector.filter(PeerSilenceDetector::hasReportedSilence).isPresent();
    }

    /** Returns a copy with relative times, so that equivalent states compare equal. */
    PeerMonitor relativeTo(int tick, int leaseTicks) {
        return new PeerMonitor(
                pair,
                detector.map(current ->
                        new PeerSilenceDetector(
                                cappedElapsed(tick, current.lastHeartbeatAt()),
                                cappedElapsed(tick, current.lastCheckAt()),
                                current.hasReportedSilence())),
                extensionRequestedAt.map(
                        requestedAt -> Math.max(0, requestedAt + leaseTicks - tick)));
    }

    private static Duration cappedElapsed(int tick, Duration since) {
        return toDuration(
                Math.min(WorldConfig.HEARTBEAT_TIMEOUT_TICKS + 1, tick - (int) since.toSeconds()));
    }
}
