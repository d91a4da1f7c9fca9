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
    private static WireGuard probeWithFailingProgram(String failingProgram, String output) {
        return TunnelSetup.requireConclusive(
                WireGuard.detect(
                        (_, command) ->
                                new SystemTools.Result(
                                        !command.getFirst().equals(failingProgram), output),
                        "wireguard-go"));
    }

    @Test
    void doesNotTreatInconclusiveProbeAsMissingWireGuard() {
        for (var program : List.of("wg", "ip")) {
            for (var output : List.of("took longer than 30000 ms", "Cannot allocate memory", "")) {
                assertThatThrownBy(() -> probeWithFailingProgram(program, output))
                        .hasMessageContaining("modprobe wireguard");
            }
        }
    }

    @Test
    void suggestsMissingContainerOption() {
        var withoutCapability =
                probeWithFailingProgram("ip", "RTNETLINK answers: Operation not permitted");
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

    /** PROGRAM is the userspace implementation. */
    @Test
    void selectsWireGuardImplementationFromProbeOutput() {
        assertThat(probeWithFailingProgram("ip", "Error: Unknown device type.").implementation())
                .isEqualTo(WireGuard.Implementation.PROGRAM);
        assertThat(probeWithFailingProgram("ip", "RTNETLINK answers: File exists").implementation())
                .isEqualTo(WireGuard.Implementation.KERNEL);
        assertThat(
                        probeWithFailingProgram(
                                        "wg",
                                        Tool.run(Duration.ofMinutes(1), List.of("no-such-program"))
                                                .output())
                                .implementation())
                .isEqualTo(WireGuard.Implementation.NONE);
    }
}
