package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.os.Tool;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class GuestCpuTest {
    private static final String HOST_CPU = "AMD EPYC 9354 32-Core Processor";

    @Test
    void includesQemuErrorWhenModelIsRejected() {
        assertThatThrownBy(() ->
                        GuestCpu.fromProbeResult(
                                new Tool.Result(1, "CPU model 'host' requires KVM"), "host"))
                .hasMessageContaining("'host' requires KVM");
    }

    @Test
    void appendsHostCpuNameToHostDependentModels() {
        assertThat(GuestCpu.describeModel("host", HOST_CPU)).isEqualTo("host (" + HOST_CPU + ")");
        assertThat(GuestCpu.describeModel("max,-avx512f", HOST_CPU))
                .isEqualTo("max,-avx512f (" + HOST_CPU + ")");
        assertThat(GuestCpu.describeModel("EPYC-Genoa", HOST_CPU)).isEqualTo("EPYC-Genoa");
        assertThat(GuestCpu.describeModel("", HOST_CPU)).isEqualTo("default");
    }

    @Test
    void parsesModelNameFromCpuinfo() {
        assertThat(
                        GuestCpu.parseModelName(
                                Stream.of(
                                        "processor\t: 0",
                                        "model\t\t: 17",
                                        "model name\t: " + HOST_CPU,
                                        "model name\t: another")))
                .isEqualTo(HOST_CPU);
        assertThat(GuestCpu.parseModelName(Stream.of("processor\t: 0")))
                .isEqualTo("of unknown name");
    }
}
