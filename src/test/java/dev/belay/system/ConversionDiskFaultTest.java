package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.programs.MemoryLoad;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Breaks the VM's own disk during a memory copy, which its mirror must cover like at any other
 * time.
 */
@Tag("disks")
class ConversionDiskFaultTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "convertdisk", options -> options.withSettings("belay.calm.cool-down = 1s"));

    @ParameterizedTest
    @CsvSource({
        "raised, /protect?level=system, DISK_ERROR",
        "hung, /protect?level=system, DISK_HANG",
        "moved, /move, DISK_ERROR"
    })
    void guestContinuesOnTheMirror(String name, String request, ComponentFault fault)
            throws IOException {
        var lab = LAB.lab();
        var cluster = new ClusterDriver(lab);
        var guest =
                new GuestClient(
                        lab.createVm(name, address -> MemoryLoad.spec(name, address, 320))
                                .address());
        var driver = new MirroredVmDriver(cluster, name, guest);
        driver.awaitMirrored();
        var server = cluster.serverOf(name);
        try (var load = new MemoryLoad(guest.address(), 160)) {
            // The copy then lasts longer than it takes to notice a hung disk.
            lab.limitBandwidth(server, 240);
            load.write(200, MemoryLoad.Change.WHOLE_PAGE);
            driver.assertUninterrupted(() -> {
                driver.postAction(request);
                cluster.awaitField(name, "explanation", "This step");
                lab.injectFault(server, fault);
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .untilAsserted(() ->
                                assertThat(cluster.serverOf(name))
                                        .isEqualTo(cluster.otherServer(server)));
            });
            assertThat(load.isMemoryIntact()).isTrue();
        } finally {
            lab.healNetwork(server);
            cluster.repair(server);
            cluster.deleteVm(name);
        }
    }
}
