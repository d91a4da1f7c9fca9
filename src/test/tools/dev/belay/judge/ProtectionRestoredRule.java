package dev.belay.judge;

import dev.belay.judge.ChaosHistory.Span;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * Checks that, once all injected faults are repaired, each VM soon regains its protection and keeps
 * it for {@link #MIN_STABLE_TIME}. A VM is protected if it is ready for the next failure that its
 * protection level covers.
 */
final class ProtectionRestoredRule implements HistoryRule {
    private static final String NAME = "protection is restored";
    static final Duration RECOVERY_TIMEOUT = Duration.ofSeconds(60);

    /** After a network cut, Belay waits longer than usual before it retries replication. */
    static final Duration RECOVERY_TIMEOUT_AFTER_CUT = Duration.ofSeconds(150);

    /**
     * A stall of the test machine extends the recovery deadline by this multiple of the stall's
     * duration, because the stall may cause an extra failover.
     */
    private static final long STALL_FACTOR = 10;

    static final Duration MIN_STABLE_TIME = Duration.ofSeconds(5);
    private static final Duration MAX_SAMPLE_GAP = Duration.ofSeconds(3);

    private record FaultFreePeriod(Span span, List<String> precedingFaultKinds) {
        long timeoutNanos() {
            return (precedingFaultKinds.stream().anyMatch(kind -> kind.matches("cut.*|switch-off"))
                            ? RECOVERY_TIMEOUT_AFTER_CUT
                            : RECOVERY_TIMEOUT)
                    .toNanos();
        }
    }

    @Override
    public List<Violation> check(ChaosHistory history) {
        var violations = new ArrayList<Violation>();
        for (var period : faultFreePeriods(history)) {
            long start = period.span().from();
            long deadline = start + period.timeoutNanos();
            deadline = Math.max(deadline, slowPeerDeadline(history, start));
            var timeout = Duration.ofNanos(deadline - start);
            deadline += STALL_FACTOR * history.stalledNanos(start, deadline);
            if (period.span().to() < deadline + MIN_STABLE_TIME.toNanos()) {
                continue;
            }
            for (var vm : history.vms()) {
                if (!isRestored(history, vm, period.span(), deadline)) {
                    violations.add(
                            new Violation(
                                    NAME,
                                    deadline,
                                    vm,
                                    "not protected for %d consecutive seconds within %d s after %s"
                                            .formatted(
                                                    MIN_STABLE_TIME.toSeconds(),
                                                    timeout.toSeconds(),
                                                    String.join(
                                                            ", ", period.precedingFaultKinds()))));
                }
            }
        }
        return violations;
    }

    /**
     * Returns the time by which all peers that were dropped for being slow must be back. Belay
     * first measures that they are fast again, which may last into later faults.
     */
    private static long slowPeerDeadline(ChaosHistory history, long now) {
        return history.faults().stream()
                .filter(fault -> fault.isSlowdown() && fault.repairedAt() <= now)
                .mapToLong(fault -> fault.repairedAt() + RECOVERY_TIMEOUT_AFTER_CUT.toNanos())
                .max()
                .orElse(now);
    }

    /** Returns the period after each group of overlapping faults. */
    private static List<FaultFreePeriod> faultFreePeriods(ChaosHistory history) {
        var faults =
                history.faults().stream()
                        .sorted(Comparator.comparing(RecordedFault::injectedAt))
                        .toList();
        var periods = new ArrayList<FaultFreePeriod>();
        var faultKinds = new ArrayList<String>();
        long repairedAt = Long.MIN_VALUE;
        for (int i = 0; i <= faults.size(); i++) {
            var fault =
                    i < faults.size()
                            ? Optional.of(faults.get(i))
                            : Optional.<RecordedFault>empty();
            long nextFaultAt = fault.map(RecordedFault::injectedAt).orElse(history.endedAt());
            if (!faultKinds.isEmpty() && nextFaultAt > repairedAt) {
                periods.add(
                        new FaultFreePeriod(
                                new Span(repairedAt, nextFaultAt), List.copyOf(faultKinds)));
                faultKinds.clear();
            }
            if (fault.isPresent()) {
                faultKinds.add(fault.get().kind());
                repairedAt = Math.max(repairedAt, fault.get().repairedAt());
            }
        }
        return periods;
    }

    /**
     * Returns whether the VM became protected by the deadline and stayed protected for {@link
     * #MIN_STABLE_TIME}. After a long gap between samples, the stable time is counted from zero
     * again.
     */
    private static boolean isRestored(ChaosHistory history, String vm, Span period, long deadline) {
        long protectedSince = Long.MAX_VALUE;
        long previousSampleAt = Long.MIN_VALUE;
        for (var sample : history.samplesOf(vm)) {
            if (sample.at() < period.from() || sample.at() > period.to()) {
                continue;
            }
            boolean isContiguous = sample.at() - previousSampleAt <= MAX_SAMPLE_GAP.toNanos();
            if (!sample.isProtected()) {
                protectedSince = Long.MAX_VALUE;
            } else if (protectedSince == Long.MAX_VALUE || !isContiguous) {
                protectedSince = sample.at();
            }
            previousSampleAt = sample.at();
            if (protectedSince > deadline && protectedSince != Long.MAX_VALUE) {
                return false;
            }
            if (protectedSince != Long.MAX_VALUE
                    && sample.at() - protectedSince >= MIN_STABLE_TIME.toNanos()) {
                return true;
            }
        }
        return false;
    }
}
