package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.replica.LoadHistory;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Samples the load of 20 real guests, and prints the CPU cost of sampling. */
@Tag("guests")
@Timeout(900)
class RealLoadTest {
    private static final int VM_COUNT = 20;
    private static final int SAMPLE_COUNT = 100;

    /** A guest writes data received on port 8 to its disk. */
    @Test
    void reportsSeparateStatisticsForEachVm() throws Exception {
        try (var lab = new QemuLab(0)) {
            var disk = new DiskSpec("data", DiskKind.EPHEMERAL, Optional.empty(), "raw", 64);
            for (int i = 0; i < VM_COUNT; i++) {
                QemuLab.awaitResult(
                        lab.hypervisor()
                                .replicas()
                                .start(
                                        lab.replicaId("vm" + i, 1),
                                        lab.spec("vm" + i, i, List.of(disk)),
                                        DiskHistory.NONE));
                lab.awaitEcho(i);
            }
            var inspector = lab.hypervisor().inspector();

            inspector.sampleLoad();
            lab.sendToGuest(3, 8, "x".repeat(200), Duration.ofMinutes(1));
            inspector.sampleLoad();

            var vmAndServerSamples = inspector.loadHistory().latestSamples();
            assertThat(vmAndServerSamples)
                    .hasSize(VM_COUNT + 1)
                    .allSatisfy((_, sample) -> assertThat(sample.memoryBytes()).isPositive());
            var writerSample =
                    inspector
                            .loadHistory()
                            .samples(Optional.of(new VmName("vm3")), false)
                            .getLast();
            assertThat(writerSample.diskWriteBytes()).isPositive();
            assertThat(writerSample.networkOutBytes()).isPositive();
            assertThat(writerSample.networkInBytes()).isGreaterThan(writerSample.networkOutBytes());

            var initialCpuTime = cpuTimeOfAllProcesses();
            for (int i = 0; i < SAMPLE_COUNT; i++) {
                inspector.sampleLoad();
            }
            double cpuMillisPerSample =
                    (double) cpuTimeOfAllProcesses().minus(initialCpuTime).toMillis()
                            / SAMPLE_COUNT;
            System.out.printf(
                    "measured: %.1f ms of CPU per sample, or %.2f%% of a core%n",
                    cpuMillisPerSample,
                    100 * cpuMillisPerSample / LoadHistory.SAMPLE_INTERVAL.toMillis());
        }
    }

    /** Counts all processes, because sampling also uses CPU time in QEMU. */
    private static Duration cpuTimeOfAllProcesses() {
        return ProcessHandle.allProcesses()
                .flatMap(process -> process.info().totalCpuDuration().stream())
                .reduce(Duration.ZERO, Duration::plus);
    }
}
