package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.programs.MemoryLoad;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Cancels the slow migration of a guest that follows its disks (safety rule 24). */
@Tag("disks")
class CanceledEscapeTest {
    private static final AtomicInteger VM_COUNT = new AtomicInteger();

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    /** Events outlive a VM, so each test has a name of its own. */
    private final String name = "escaping" + VM_COUNT.incrementAndGet();

    private GuestClient guest;
    private MemoryLoad load;
    private String source;
    private String target;

    @BeforeEach
    void beginSlowEscape() throws IOException {
        var lab = cluster.lab();
        guest =
                new GuestClient(
                        lab.createVm(name, address -> MemoryLoad.spec(name, address, 320))
                                .address());
        new MirroredVmDriver(cluster, name, guest).awaitMirrored();
        source = cluster.serverOf(name);
        target = cluster.otherServer(source);
        load = new MemoryLoad(guest.address(), 160);
        // The memory then takes about a minute.
        lab.limitBandwidth(source, 30);
        lab.injectFault(source, ComponentFault.DISK_ERROR);
        assertThat(guest.appendLineToDisk("line")).isPresent();
        cluster.awaitField(name, "explanation", "[1-9][0-9]? ?%");
    }

    @AfterEach
    void deleteVm() throws IOException {
        load.close();
        cluster.lab().healNetwork(source);
        cluster.repair(source);
        cluster.deleteVm(name);
    }

    @Test
    void guestShutsDownWithoutWaitingForItsMigration() throws IOException {
        cluster.belay("vm stop --wait " + name);

        assertThat(cluster.vm(name).path("explanation").asString())
                .startsWith("Stopped as requested");
        assertThat(cluster.belay("events " + name))
                .containsPattern("PairEnded .* why=requested by the user")
                .doesNotContain("FailoverBegan");
        cluster.belay("vm start --wait " + name);
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
    }

    @Test
    void guestMigratesOnceTheMaintenanceOfItsTargetHasEnded() throws IOException {
        var bootId = guest.bootId();
        cluster.postServerAction(target, "/maintenance");
        try {
            cluster.awaitField(name, "state", "Running");
            assertThat(cluster.serverOf(name)).isEqualTo(source);
            assertThat(guest.appendLineToDisk("line")).isPresent();
            cluster.lab().healNetwork(source);
        } finally {
            cluster.postServerAction(target, "/activate");
        }

        cluster.awaitField(name, "primary", target);
        cluster.awaitField(name, "state", "Running");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.belay("activity"))
                                .containsPattern("Fail over " + name + " .* The takeover took"));
        assertThat(load.isMemoryIntact()).isTrue();
        assertThat(guest.bootId()).isEqualTo(bootId);
    }
}
