package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class GuestHealthMonitorTest {
    private static final NicSpec NIC =
            new NicSpec("br0", "52:54:00:00:00:01", Optional.of("192.0.2.7"));

    private static Optional<String> target(HealthCheck.Type type, NicSpec nic) {
        var check = new HealthCheck(type, Optional.of(80), Optional.empty(), 60, 300, true, 3);
        return GuestHealthMonitor.targetOf(
                VmSpec.of(new VmName("web"), 64)
                        .withNics(List.of(nic))
                        .withHealthCheck(Optional.of(check)));
    }

    @Test
    void onlyTcpCheckStartsOverWhenNicChanges() {
        for (var changed :
                List.of(
                        NIC.withAddress(Optional.of("192.0.2.8")),
                        NIC.withConnection("br1", Optional.empty()),
                        NIC.withConnection("br0", Optional.of(20)))) {
            assertThat(target(HealthCheck.Type.TCP, changed))
                    .isNotEqualTo(target(HealthCheck.Type.TCP, NIC));
            assertThat(target(HealthCheck.Type.AGENT, changed))
                    .isEqualTo(target(HealthCheck.Type.AGENT, NIC));
        }
    }
}
