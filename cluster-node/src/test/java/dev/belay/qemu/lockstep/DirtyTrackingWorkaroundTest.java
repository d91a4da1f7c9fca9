package dev.belay.qemu.lockstep;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.qemu.BareQemu;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that {@link DirtyTrackingWorkaround} flushes the TLBs of emulated CPUs. The test runs a
 * real QEMU without a guest OS, and needs the BELAY_* environment variables.
 */
@Tag("lockstep")
class DirtyTrackingWorkaroundTest {
    private static final Pattern TLB_FLUSHES =
            Pattern.compile("TLB (?:full|partial|elided) flushes\\s+(\\d+)");
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @ParameterizedTest
    @ValueSource(strings = {"pc", "q35"})
    void flushesEveryTlbWithoutChangingGuestState(String machine) throws IOException {
        try (var qemu = new BareQemu(dir, "-machine", machine + ",accel=tcg", "-smp", "2")) {
            var qmp = qemu.qmp();
            // Wait until the firmware has probed the devices and mapped its memory.
            await().atMost(TIMEOUT).until(() -> tlbFlushCount(qmp) > 1000);
            qmp.run("stop");
            var initialRegisters = chipsetRegisters(qmp);
            var initialFlushes = tlbFlushCount(qmp);

            var workaround = new DirtyTrackingWorkaround(qmp);
            workaround.detectEmulation();
            workaround.rearmTracking();

            // The workaround changes the memory map and then restores it. Each step flushes the
            // TLBs of both CPUs.
            assertThat(tlbFlushCount(qmp)).isGreaterThanOrEqualTo(initialFlushes + 4);
            assertThat(chipsetRegisters(qmp)).isEqualTo(initialRegisters);
            assertThat(qmp.run("query-status").path("status").asString()).isEqualTo("paused");
        }
    }

    private static long tlbFlushCount(PairQmp qmp) {
        return TLB_FLUSHES
                .matcher(runMonitorCommand(qmp, "info jit"))
                .results()
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .sum();
    }

    /**
     * Returns the PCI configuration address register, followed by the PAM registers of both chipset
     * types. The PAM registers control how the BIOS area is mapped.
     */
    private static List<String> chipsetRegisters(PairQmp qmp) {
        var selectedAddress = runMonitorCommand(qmp, "i /w 0xcf8");
        var pamRegisters =
                Stream.of("0x80000058", "0x8000005c", "0x80000090", "0x80000094")
                        .map(register -> {
                            runMonitorCommand(qmp, "o /w 0xcf8 " + register);
                            return runMonitorCommand(qmp, "i /w 0xcfc");
                        })
                        .toList();
        runMonitorCommand(
                qmp,
                "o /w 0xcf8 "
                        + selectedAddress.substring(selectedAddress.indexOf('=') + 1).strip());
        return Stream.concat(Stream.of(selectedAddress), pamRegisters.stream()).toList();
    }

    private static String runMonitorCommand(PairQmp qmp, String command) {
        return qmp.run("human-monitor-command", QmpClient.arguments().put("command-line", command))
                .asString();
    }
}
