package dev.belay.doctor;

import dev.belay.node.OwnTunnel;
import dev.belay.tunnel.WireGuard;
import java.util.List;

/** Whether this machine's node could speak encrypted to others, and what that would cost. */
final class TunnelKit implements Check {
    private static final String ABOUT = "encryption";

    private final String program;

    /**
     * @param program as it is configured
     */
    TunnelKit(String program) {
        this.program = program;
    }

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
                                "Only root sees whether nodes can speak encrypted here.",
                                "Ask as root."));
    }

    static Finding judge(WireGuard here) {
        return switch (here.engine()) {
            case KERNEL ->
                    Finding.good(
                            ABOUT, "The kernel encrypts what nodes say to each other (WireGuard).");
            case PROGRAM ->
                    Finding.poor(
                            ABOUT,
                            "Nodes can speak encrypted, but %s: wireguard-go does it, and takes several times the processor time for each write to a mirrored disk, and for each checkpoint of a VM in lockstep."
                                    .formatted(here.why()),
                            "Use a kernel with WireGuard: Linux 5.6 or newer has it as a module.");
            case UNKNOWN ->
                    Finding.unknown(
                            ABOUT,
                            "The WireGuard probe failed: %s.".formatted(here.why()),
                            "Run modprobe wireguard, and try again.");
            case NONE ->
                    Finding.poor(
                            ABOUT,
                            "Nodes speak readably to each other here, as %s.".formatted(here.why()),
                            here.remedy().orElse(""));
        };
    }
}
