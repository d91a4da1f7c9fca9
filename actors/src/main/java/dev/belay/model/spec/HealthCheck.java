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
     * Identifies failed checks among the problems and failover causes that are stored, so it must
     * not change.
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

    /** Describes a failure that justifies a restart. */
    public String describeHang(String reason) {
        return PREFIX
                + target()
                + ") failed"
                + (type == Type.WATCHDOG ? "" : " for " + timeoutSeconds + " s")
                + ": "
                + reason;
    }

    /** Like {@link #describeHang}, for a guest that has not passed since it booted. */
    public String describeFailedBoot(String reason) {
        return PREFIX
                + target()
                + ") failed for "
                + bootLimitSeconds()
                + " s after the guest booted: "
                + reason;
    }

    public int bootLimitSeconds() {
        return Math.max(bootSeconds, timeoutSeconds);
    }

    /** Describes a failure that may be caused by the check itself or by the network. */
    public String describeDoubt(String reason) {
        return PREFIX + target() + ") does not pass: " + reason;
    }

    /** Returns whether the text justifies a restart under this check's target and times. */
    public boolean isHang(String problem) {
        return problem.startsWith(describeHang("")) || problem.startsWith(describeFailedBoot(""));
    }

    public static boolean isFailure(String problem) {
        return problem.startsWith(PREFIX);
    }
}
