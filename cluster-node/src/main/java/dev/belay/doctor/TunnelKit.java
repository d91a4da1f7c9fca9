package dev.belay.doctor;

import dev.belay.node.OwnTunnel;
import dev.belay.tunnel.WireGuard;
import java.util.List;

/**
 * Whether this machine's node could speak encrypted to others, and what that would cost.
 *
 * @param program as it is configured
 */
record TunnelKit(String program) implements Check {
    private static final String ABOUT = "encryption";

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return Rights.own().isRoot()
                ? List.of(judge(OwnTunnel.wireGuard(program)))
                : List.of(
                        Finding.unknown(
                                ABOUT,
                                "Checking for WireGuard support requires root.",
                                "Run as root."));
    }

    static Finding judge(WireGuard here) {
        return switch (here.engine()) {
            case KERNEL ->
                    Finding.good(
                            ABOUT, "The kernel supports WireGuard for encrypting cluster traffic.");
            case PROGRAM ->
                    Finding.poor(
                            ABOUT,
                            "Encryption falls back to wireguard-go because %s. This takes several times as much CPU time for each mirrored disk write and each lockstep checkpoint."
                                    .formatted(here.why()),
                            "Use a kernel with WireGuard. Linux 5.6 and newer include the module.");
            case UNKNOWN ->
                    Finding.unknown(
                            ABOUT,
                            "The WireGuard probe failed: %s.".formatted(here.why()),
                            "Run modprobe wireguard and try again.");
            case NONE ->
                    Finding.poor(
                            ABOUT,
                            "Cluster traffic cannot be encrypted because %s.".formatted(here.why()),
                            here.remedy().orElse(""));
        };
    }
}
