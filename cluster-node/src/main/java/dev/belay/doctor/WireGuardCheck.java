package dev.belay.doctor;

import dev.belay.node.LocalTunnel;
import dev.belay.tunnel.WireGuard;
import java.util.List;

/**
 * Checks whether this machine can encrypt cluster traffic. Warns if only the slower userspace
 * implementation of WireGuard is available.
 *
 * @param program the userspace implementation, as configured in {@code belay.tunnel.program}
 */
record WireGuardCheck(String program) implements Check {
    private static final String SUBJECT = "encryption";

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return ProcessPrivileges.current().isRoot()
                ? List.of(evaluate(LocalTunnel.detectWireGuard(program)))
                : List.of(
                        Finding.unknown(
                                SUBJECT,
                                "Checking for WireGuard support requires root.",
                                "Run as root."));
    }

    static Finding evaluate(WireGuard wireGuard) {
        return switch (wireGuard.implementation()) {
            case KERNEL ->
                    Finding.good(
                            SUBJECT,
                            "The kernel supports WireGuard for encrypting cluster traffic.");
            case USERSPACE ->
                    Finding.degraded(
                            SUBJECT,
                            "Encryption falls back to wireguard-go because %s. This takes several times as much CPU time for each mirrored disk write and each lockstep checkpoint."
                                    .formatted(wireGuard.reason()),
                            "Use a kernel with WireGuard. Linux 5.6 and newer include the module.");
            case UNKNOWN ->
                    Finding.unknown(
                            SUBJECT,
                            "The WireGuard probe failed: %s.".formatted(wireGuard.reason()),
                            "Run modprobe wireguard and try again.");
            case NONE ->
                    Finding.degraded(
                            SUBJECT,
                            "Cluster traffic cannot be encrypted because %s."
                                    .formatted(wireGuard.reason()),
                            wireGuard.remedy().orElse(""));
        };
    }
}
