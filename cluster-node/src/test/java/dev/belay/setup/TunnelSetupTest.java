package dev.belay.setup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.os.Tool;
import dev.belay.tunnel.SystemTools;
import dev.belay.tunnel.WireGuard;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class TunnelSetupTest {
    private static WireGuard probe(String failing, String answer) {
        return TunnelSetup.certain(
                WireGuard.here(
                        (_, command) ->
                                new SystemTools.Printed(
                                        !command.getFirst().equals(failing), answer),
                        "wireguard-go"));
    }

    @Test
    void aSlowOrFailingProbeIsNotTakenForMissingWireGuard() {
        for (var program : List.of("wg", "ip")) {
            for (var answer : List.of("took longer than 30000 ms", "Cannot allocate memory", "")) {
                assertThatThrownBy(() -> probe(program, answer))
                        .hasMessageContaining("modprobe wireguard");
            }
        }
    }

    @Test
    void aContainerThatCannotUseWireGuardIsToldWhichOptionItLacks() {
        var withoutCapability = probe("ip", "RTNETLINK answers: Operation not permitted");
        var withoutTun =
                WireGuard.here(
                        (_, command) ->
                                new SystemTools.Printed(
                                        command.contains("--version"),
                                        "Error: Unknown device type."),
                        "wireguard-go");

        assertThat(withoutCapability.remedy().orElseThrow()).contains("--cap-add NET_ADMIN");
        assertThat(withoutTun.remedy().orElseThrow()).contains("--device /dev/net/tun");
    }

    @Test
    void aDefiniteAnswerCounts() {
        assertThat(probe("ip", "Error: Unknown device type.").engine())
                .isEqualTo(WireGuard.Engine.PROGRAM);
        assertThat(probe("ip", "RTNETLINK answers: File exists").engine())
                .isEqualTo(WireGuard.Engine.KERNEL);
        assertThat(
                        probe(
                                        "wg",
                                        Tool.run(Duration.ofMinutes(1), List.of("no-such-program"))
                                                .output())
                                .engine())
                .isEqualTo(WireGuard.Engine.NONE);
    }
}
