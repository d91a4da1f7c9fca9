package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.programs.MemoryLoad;
import dev.belay.programs.MemoryLoad.Change;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs a guest that writes memory much faster than the cluster link carries it. */
@Tag("lockstep")
class BusyGuestTest {
    private static final String VM = "busy";
    private static final int LINK_MEGABITS = 240;
    private static final int WRITE_MEGABYTES = 120;

    @RegisterExtension static final LabExtension LAB = new LabExtension("busyguest");

    @Test
    void migratesAndEntersLockstepWithIntactMemory() throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var guest =
                new GuestClient(
                        lab.createVm(
                                        VM,
                                        address ->
                                                MemoryLoad.spec(VM, address, 320)
                                                        .put("latencyBudgetMillis", 200))
                                .address());
        var driver = new MirroredVmDriver(cluster, VM, guest);
        driver.awaitMirrored();
        lab.servers().forEach(server -> lab.limitBandwidth(server, LINK_MEGABITS));
        try (var load = new MemoryLoad(guest.address(), 160)) {
            load.write(WRITE_MEGABYTES, Change.SMALL);
            var source = cluster.serverOf(VM);
            driver.postAction("/move");
            cluster.awaitField(VM, "primary", cluster.otherServer(source));
            driver.awaitMirrored();

            var forecast = lab.get("/api/v1/vms/" + VM + "/lockstep-forecast").orElseThrow();
            assertThat(forecast.path("server").asString()).isEqualTo(source);
            assertThat(forecast.path("usedMemoryBytes").asLong()).isBetween(160L << 20, 320L << 20);
            assertThat(forecast.path("writeBytesPerSecond").asLong()).isPositive();
            assertThat(cluster.belay("vm protect %s --level system --dry-run".formatted(VM)))
                    .contains("Entering lockstep takes about");
            assertThat(cluster.vm(VM).path("level").asString()).isEqualTo("COMPONENT");

            driver.setProtectionLevel("system");
            lab.awaitLockstep(VM, ClusterDriver.TIMEOUT);
            var primary = cluster.serverOf(VM);
            assertThat(Files.readString(lab.logFile(primary))).doesNotContain("sends whole pages");
            assertRelayIsConfined(lab, primary);
            assertBurstsAreReported(cluster, load);

            load.write(WRITE_MEGABYTES, Change.SMALL);
            long written = load.writtenBytes();
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() -> load.writtenBytes() > written + (320L << 20));
            lab.cutPower(primary);
            assertThat(load.isMemoryIntact()).isTrue();
        }
    }

    private static void assertRelayIsConfined(Lab lab, String server) throws IOException {
        var relay =
                lab.qemuProcesses(VM).stream()
                        .filter(qemu -> qemu.node().equals(server))
                        .findFirst()
                        .orElseThrow()
                        .relay()
                        .orElseThrow();
        assertThat(Files.readString(Path.of("/proc/" + relay.pid(), "status")))
                .doesNotContainPattern("(?m)^[UG]id:.*\\b0\\b")
                .containsPattern("NoNewPrivs:\\s+1");
    }

    private static void assertBurstsAreReported(ClusterDriver cluster, MemoryLoad load) {
        await().atMost(ClusterDriver.TIMEOUT)
                .pollInterval(Duration.ofSeconds(2))
                .untilAsserted(() -> {
                    load.write(10 * WRITE_MEGABYTES, Change.WHOLE_PAGE);
                    load.pause();
                    assertThat(cluster.overview()).contains("Clients of busy stall repeatedly");
                });
        assertThat(cluster.vm(VM).path("state").asString()).isEqualTo("Lockstep");
    }
}
