package dev.belay.decision.replica;

import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import java.time.Duration;
import java.util.Optional;

/**
 * Judges the expiry of a guest's watchdog device. QEMU then disables the device, so nothing shows
 * whether the guest recovers (safety rule 38).
 *
 * @param sinceExcuse the time since the guest was paused or otherwise held up. Its timers can stall
 *     for a while afterward.
 * @param age the time since the device expired
 */
public record WatchdogHealth(Verdict verdict, Duration sinceExcuse, Duration age) {
    /** What happened before is unknown, and may excuse an expiry. */
    public static final WatchdogHealth UNPROVEN =
            new WatchdogHealth(Verdict.NONE, Duration.ZERO, Duration.ZERO);

    /** The state after a cold start. No check has a longer timeout than a day. */
    public static final WatchdogHealth STARTED =
            new WatchdogHealth(Verdict.NONE, Duration.ofDays(1), Duration.ZERO);

    /** Guests are paused while the node process hangs. */
    private static final Duration MAX_PROBE_GAP = Duration.ofSeconds(10);

    private static final Duration MAX_HANG_AGE = Duration.ofMinutes(1);

    public enum Verdict {
        NONE,
        HANG,
        EXCUSED,
        /** The expiry is too old to justify a restart, or its time is unknown. */
        OUTDATED
    }

    public WatchdogHealth with(Verdict newVerdict) {
        return new WatchdogHealth(newVerdict, sinceExcuse, Duration.ZERO);
    }

    public WatchdogHealth after(
            HealthCheck check, boolean hasNewExpiry, boolean isExcused, Duration sinceLastProbe) {
        var next =
                new WatchdogHealth(
                        verdict,
                        isExcused || sinceLastProbe.compareTo(MAX_PROBE_GAP) > 0
                                ? Duration.ZERO
                                : sinceExcuse.plus(sinceLastProbe),
                        age.plus(sinceLastProbe));
        if (hasNewExpiry) {
            return next.with(
                    next.sinceExcuse.toSeconds() < check.timeoutSeconds()
                            ? Verdict.EXCUSED
                            : Verdict.HANG);
        }
        return verdict == Verdict.HANG && next.age.compareTo(MAX_HANG_AGE) > 0
                ? next.with(Verdict.OUTDATED)
                : next;
    }

    public Optional<GuestProblem> problem(HealthCheck check) {
        return switch (verdict) {
            case NONE -> Optional.empty();
            case HANG -> Optional.of(check.hang("the guest stopped resetting its timer"));
            case EXCUSED ->
                    Optional.of(
                            GuestProblem.of(
                                    "the watchdog device expired around a pause, migration, backup or fault of the server, so the VM is not restarted. Check the guest; the device stays off until it reboots"));
            case OUTDATED ->
                    Optional.of(
                            check.doubt(
                                    "the device expired earlier, and stays off until the guest reboots. Check the guest; it may have recovered, so the VM is not restarted"));
        };
    }
}
