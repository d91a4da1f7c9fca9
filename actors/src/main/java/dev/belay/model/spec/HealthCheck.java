package dev.belay.model.spec;

import java.time.Duration;
import java.util.Optional;

/**
 * How Belay tells that a guest is hung, and what it does then.
 *
 * @param port only for {@link Type#TCP}
 * @param address only for {@link Type#TCP}; if empty, the VM's first address applies
 * @param timeoutSeconds how long probes must fail without interruption
 * @param bootSeconds how long a booting guest has to pass for the first time
 * @param maxRestarts the limit within {@link #RESTART_WINDOW}
 */
public record HealthCheck(
        Type type,
        Optional<Integer> port,
        Optional<String> address,
        int timeoutSeconds,
        int bootSeconds,
        boolean restart,
        int maxRestarts) {
    public static final Duration RESTART_WINDOW = Duration.ofHours(24);

    /**
     * Belay 0.4.0 infers the verdict from the beginning of a description, so that must stay as it
     * is while that release can be in the cluster ({@code ReleasedTextsTest}).
     */
    private static final String PREFIX = "the health check (";

    public enum Type {
        AGENT,
        TCP,
        WATCHDOG
    }

    /** Names what is probed. */
    public String target() {
        return switch (type) {
            case AGENT -> "guest agent";
            case TCP ->
                    "TCP port "
                            + port.orElseThrow()
                            + address.map(host -> " of " + host).orElse("");
            case WATCHDOG -> "watchdog device";
        };
    }

    /** Reports a failure that justifies a restart. */
    public GuestProblem hang(String reason) {
        return problem(
                HealthVerdict.Kind.HANG,
                "failed" + (type == Type.WATCHDOG ? "" : " for " + timeoutSeconds + " s"),
                reason);
    }

    /** Like {@link #hang}, for a guest that has not passed since it booted. */
    public GuestProblem failedBoot(String reason) {
        return problem(
                HealthVerdict.Kind.FAILED_BOOT,
                "failed for " + bootLimitSeconds() + " s after the guest booted",
                reason);
    }

    /** Reports a failure that may be caused by the check itself or by the network. */
    public GuestProblem doubt(String reason) {
        return problem(HealthVerdict.Kind.DOUBT, "does not pass", reason);
    }

    public int bootLimitSeconds() {
        return Math.max(bootSeconds, timeoutSeconds);
    }

    /** Returns whether the verdict justifies a restart under this check's target and times. */
    public boolean isHang(HealthVerdict verdict) {
        return verdict.kind() != HealthVerdict.Kind.DOUBT
                && verdict.equals(verdict(verdict.kind()));
    }

    private GuestProblem problem(HealthVerdict.Kind kind, String outcome, String reason) {
        return new GuestProblem(
                PREFIX + target() + ") " + outcome + ": " + reason, Optional.of(verdict(kind)));
    }

    private HealthVerdict verdict(HealthVerdict.Kind kind) {
        int seconds =
                switch (kind) {
                    case HANG -> type == Type.WATCHDOG ? 0 : timeoutSeconds;
                    case FAILED_BOOT -> bootLimitSeconds();
                    case DOUBT -> 0;
                };
        return type == Type.TCP
                ? new HealthVerdict(kind, type, port, address, seconds)
                : new HealthVerdict(kind, type, Optional.empty(), Optional.empty(), seconds);
    }
}
