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
    private static WireGuard probeWithFailingTool(String failingTool, String output) {
        return TunnelSetup.requireConclusive(
                WireGuard.detect(
                        (_, command) ->
                                new SystemTools.Result(
                                        !command.getFirst().equals(failingTool), output),
                        "wireguard-go"));
    }

    @Test
    void doesNotTreatInconclusiveProbeAsMissingWireGuard() {
        for (var tool : List.of("wg", "ip")) {
            for (var output : List.of("took longer than 30000 ms", "Cannot allocate memory", "")) {
                assertThatThrownBy(() -> probeWithFailingTool(tool, output))
                        .hasMessageContaining("modprobe wireguard");
            }
        }
    }

    @Test
    void suggestsMissingContainerOption() {
        var withoutCapability =
                probeWithFailingTool("ip", "RTNETLINK answers: Operation not permitted");
        var withoutTun =
                WireGuard.detect(
                        (_, command) ->
                                new SystemTools.Result(
                                        command.contains("--version"),
                                        "Error: Unknown device type."),
                        "wireguard-go");

        assertThat(withoutCapability.remedy().orElseThrow()).contains("--cap-add NET_ADMIN");
        assertThat(withoutTun.remedy().orElseThrow()).contains("--device /dev/net/tun");
    }

    /** {@code PROGRAM} means that WireGuard runs in userspace. */
    @Test
    void selectsWireGuardImplementationFromProbeOutput() {
        assertThat(probeWithFailingTool("ip", "Error: Unknown device type.").implementation())
                .isEqualTo(WireGuard.Implementation.USERSPACE);
        assertThat(probeWithFailingTool("ip", "RTNETLINK answers: File exists").implementation())
                .isEqualTo(WireGuard.Implementation.KERNEL);
        assertThat(
                        probeWithFailingTool(
                                        "wg",
                                        Tool.run(Duration.ofMinutes(1), List.of("no-such-program"))
                                                .output())
                                .implementation())
                .isEqualTo(WireGuard.Implementation.NONE);
    }
}
