package dev.belay.decision.backup;

import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Optional;

/**
 * How a restore test tells that a VM's guest has booted.
 *
 * @param port the TCP port to open at {@code address}; empty to ask the guest agent
 * @param bootLimit how long the guest has to pass for the first time
 * @param hold after this time it must pass again, so that a service that crashes at once fails
 */
public record BootCheck(
        Optional<Integer> port,
        String address,
        Duration bootLimit,
        Duration hold,
        Duration secondLimit) {
    public static final String NOTHING_TO_CHECK =
            "It has neither a guest agent nor a TCP health check with an IPv4 address, so Belay cannot tell whether it has booted";

    private static final int DEFAULT_BOOT_SECONDS = 600;
    private static final int MAX_HOLD_SECONDS = 30;

    /** Returns empty if nothing shows that the guest has booted. */
    public static Optional<BootCheck> of(VmSpec spec) {
        var check = spec.healthCheck();
        var address =
                check.flatMap(HealthCheck::address)
                        .or(spec::firstAddress)
                        .filter(text -> !text.contains(":"));
        var port =
                check.flatMap(HealthCheck::port)
                        .filter(_ -> address.isPresent() && !spec.nics().isEmpty())
                        // The firewall of Windows distrusts a network in which it finds nothing.
                        .filter(_ -> !(spec.guestOs() == GuestOs.WINDOWS && spec.guestAgent()));
        int timeoutSeconds = check.map(HealthCheck::timeoutSeconds).orElse(MAX_HOLD_SECONDS);
        return Optional.of(
                        new BootCheck(
                                port,
                                address.orElse(""),
                                Duration.ofSeconds(
                                        check.map(HealthCheck::bootLimitSeconds)
                                                .orElse(DEFAULT_BOOT_SECONDS)),
                                Duration.ofSeconds(Math.min(timeoutSeconds, MAX_HOLD_SECONDS)),
                                Duration.ofSeconds(timeoutSeconds)))
                .filter(_ -> port.isPresent() || spec.guestAgent());
    }
}
