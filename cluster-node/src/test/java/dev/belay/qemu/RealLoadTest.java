package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.replica.LoadHistory;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Samples the load of 20 real guests, and prints what that costs. */
@Tag("guests")
@Timeout(900)
class RealLoadTest {
    private static final int VMS = 20;
    private static final int SAMPLES = 100;

    @Test
    void eachVmHasItsOwnFigures() throws Exception {
        try (var lab = new QemuLab(0)) {
            var disk = new DiskSpec("data", DiskKind.EPHEMERAL, Optional.empty(), "raw", 64);
            for (int k = 0; k < VMS; k++) {
                QemuLab.get(
                        lab.hypervisor()
                                .replicas()
                                .start(
                                        lab.right("vm" + k, 1),
                                        lab.spec("vm" + k, k, List.of(disk)),
                                        Past.NONE));
                lab.awaitEcho(k);
            }
            var look = lab.hypervisor().look();

            look.sampleLoad();
            lab.ask(3, 8, "x".repeat(200), Duration.ofMinutes(1));
            look.sampleLoad();

            var latest = look.load().latest();
            assertThat(latest)
                    .hasSize(VMS + 1)
                    .allSatisfy((_, sample) -> assertThat(sample.memoryBytes()).isPositive());
            var writer = look.load().of(Optional.of(new VmName("vm3")), false).getLast();
            assertThat(writer.diskWriteBytes()).isPositive();
            assertThat(writer.networkOutBytes()).isPositive();
            assertThat(writer.networkInBytes()).isGreaterThan(writer.networkOutBytes());

            var before = cpuTime();
            for (int k = 0; k < SAMPLES; k++) {
                look.sampleLoad();
            }
            double millis = (double) cpuTime().minus(before).toMillis() / SAMPLES;
            System.out.printf(
                    "measured: %.1f ms of CPU per sample, or %.2f%% of a core%n",
                    millis, 100 * millis / LoadHistory.INTERVAL.toMillis());
        }
    }

    /** Of all processes, so that it includes the QEMUs that answer. */
    private static Duration cpuTime() {
        return ProcessHandle.allProcesses()
                .flatMap(process -> process.info().totalCpuDuration().stream())
                .reduce(Duration.ZERO, Duration::plus);
    }
}
