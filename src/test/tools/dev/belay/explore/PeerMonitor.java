package dev.belay.explore;

import dev.belay.decision.replica.PeerSilenceDetector;
import dev.belay.decision.replica.ReplicaState.ActivePair;
import java.time.Duration;
import java.util.Optional;

/**
 * One half of a pair that listens to the other, with the shipped {@link PeerSilenceDetector}: a tick counts
 * as a second.
 *
 * @param detector empty: nothing was heard of the other one yet, which may not run in lockstep
 * @param pendingVouch when it asked for what the other one has vouched for, and has not heard of yet
 */
record PeerMonitor(ActivePair pair, Optional<PeerSilenceDetector> detector, Optional<Integer> pendingVouch) {
    private static final Duration TIMEOUT = Duration.ofSeconds(WorldConfig.HEARTBEAT_TIMEOUT_TICKS);

    record CheckResult(PeerMonitor next, boolean becameSilent) {}

    static PeerMonitor of(ActivePair pair, int clock) {
        return new PeerMonitor(
                pair,
                pair.isPrimary() ? Optional.of(PeerSilenceDetector.startingAt(toDuration(clock))) : Optional.empty(),
                Optional.empty());
    }

    /** The same one goes on listening. */
    static PeerMonitor of(PeerMonitor previous, PeerMonitor current) {
        return previous.pair.local().equals(current.pair.local())
                        && previous.pair.peer().equals(current.pair.peer())
                ? previous
                : current;
    }

    private static Duration toDuration(int clock) {
        return Duration.ofSeconds(clock);
    }

    /** Whether it says that it is there to the one of that bond. */
    boolean sendsHeartbeatsTo(ActivePair other) {
        return detector.isPresent()
                && pair.local().equals(other.peer())
                && pair.peer().equals(other.local());
    }

    CheckResult check(int clock, boolean heartbeatReceived) {
        var now = toDuration(clock);
        if (heartbeatReceived) {
            return new CheckResult(
                    with(
                            detector.map(current -> current.onHeartbeat(now).check(now, TIMEOUT).next())
                                    .orElseGet(() -> PeerSilenceDetector.startingAt(now))),
                    false);
        }
        if (detector.isEmpty()) {
            return new CheckResult(this, false);
        }
        var result = detector.get().check(now, TIMEOUT);
        return new CheckResult(with(result.next()), result.becameSilent());
    }

    private PeerMonitor with(PeerSilenceDetector next) {
        return new PeerMonitor(pair, Optional.of(next), pendingVouch);
    }

    PeerMonitor with(Optional<Integer> requestedAt) {
        return new PeerMonitor(pair, detector, requestedAt);
    }

    /** It has noticed that the other one is gone. */
    boolean hasReportedSilence() {
        return detector.filter(PeerSilenceDetector::reported).isPresent();
    }

    /** With times as they are passed, for telling worlds apart. */
    PeerMonitor relativeTo(int clock, int leaseTicks) {
        return new PeerMonitor(
                pair,
                detector.map(current ->
                        new PeerSilenceDetector(
                                elapsed(clock, current.lastHeartbeatAt()), elapsed(clock, current.lastCheckAt()), current.reported())),
                pendingVouch.map(requestedAt -> Math.max(0, requestedAt + leaseTicks - clock)));
    }

    private static Duration elapsed(int clock, Duration since) {
        return toDuration(Math.min(WorldConfig.HEARTBEAT_TIMEOUT_TICKS + 1, clock - (int) since.toSeconds()));
    }
}
