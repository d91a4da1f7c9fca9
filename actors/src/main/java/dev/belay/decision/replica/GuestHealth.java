package dev.belay.decision.replica;

import dev.belay.model.spec.GuestProblem;
import dev.belay.model.spec.HealthCheck;
import java.time.Duration;
import java.util.Optional;

/**
 * Judges a guest's health from a series of probes.
 *
 * @param failingFor how long probes have failed without an excuse
 * @param problem the verdict, for users and for the VM's coordinator
 */
public record GuestHealth(Phase phase, Duration failingFor, Optional<GuestProblem> problem) {
    /**
     * The state after a migration, a takeover, a restart of the node process or a change of the
     * check.
     */
    public static final GuestHealth UNPROVEN =
            new GuestHealth(Phase.UNPROVEN, Duration.ZERO, Optional.empty());

    public static final GuestHealth BOOTING =
            new GuestHealth(Phase.BOOTING, Duration.ZERO, Optional.empty());

    /** A longer gap between probes means that the server stalled. */
    private static final Duration MAX_PROBE_GAP = Duration.ofSeconds(20);

    public enum Phase {
        UNPROVEN,
        BOOTING,
        PROVEN
    }

    public sealed interface Probe {}

    public record Passed() implements Probe {}

    /**
     * The probe failed while the guest was paused, migrating, being backed up or without an uplink.
     */
    public record Excused() implements Probe {}

    /**
     * The probe failed.
     *
     * @param isGuestAtFault false if the network may be the cause
     */
    public record Failed(String reason, boolean isGuestAtFault) implements Probe {}

    /** A guest that keeps resetting without ever passing gets no more time. */
    public GuestHealth afterReset() {
        return phase == Phase.BOOTING ? this : BOOTING;
    }

    public GuestHealth after(HealthCheck check, Probe probe, Duration sinceLastProbe) {
        return switch (probe) {
            case Passed _ -> new GuestHealth(Phase.PROVEN, Duration.ZERO, Optional.empty());
            case Failed failure when sinceLastProbe.compareTo(MAX_PROBE_GAP) <= 0 ->
                    afterFailure(check, failure, failingFor.plus(sinceLastProbe));
            case Failed _, Excused _ -> undecided(check, Duration.ZERO);
        };
    }

    private GuestHealth afterFailure(HealthCheck check, Failed failure, Duration total) {
        int limit = phase == Phase.BOOTING ? check.bootLimitSeconds() : check.timeoutSeconds();
        return total.toSeconds() < limit
                ? undecided(check, total)
                : new GuestHealth(phase, total, Optional.of(describe(check, failure)));
    }

    /** An earlier failure stays visible, but no longer justifies a restart. */
    private GuestHealth undecided(HealthCheck check, Duration total) {
        return new GuestHealth(
                phase,
                total,
                problem.map(_ -> check.doubt("it failed earlier, and has not passed since")));
    }

    private GuestProblem describe(HealthCheck check, Failed failure) {
        var reason = failure.reason();
        if (!failure.isGuestAtFault()) {
            return check.doubt(reason);
        }
        return switch (phase) {
            case PROVEN -> check.hang(reason);
            case BOOTING ->
                    check.failedBoot(
                            reason
                                    + ". Look at the screen, and correct the check with belay vm change if the guest is up");
            case UNPROVEN ->
                    check.doubt(
                            reason
                                    + ". If the guest is up, correct the check with belay vm change"
                                    + (check.restart()
                                            ? ". Restarts begin once the check has passed or the guest has rebooted"
                                            : ""));
        };
    }
}
