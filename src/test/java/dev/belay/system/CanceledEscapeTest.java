package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.ComponentFault;
import dev.belay.programs.MemoryLoad;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Cancels the slow migration of a guest that follows its disks (safety rule 24). */
@Tag("disks")
class CanceledEscapeTest {
    private static final String VM_NAME = "escaping";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private GuestClient guest;
    private MemoryLoad load;
    private String source;
    private String target;

    @BeforeEach
    void beginSlowEscape() throws IOException {
        var lab = cluster.lab();
        guest =
                new GuestClient(
                        lab.createVm(VM_NAME, address -> MemoryLoad.spec(VM_NAME, address, 320))
                                .address());
        new MirroredVmDriver(cluster, VM_NAME, guest).awaitMirrored();
        source = cluster.serverOf(VM_NAME);
        target = cluster.otherServer(source);
        load = new MemoryLoad(guest.address(), 160);
        // The memory then takes about a minute.
        lab.limitBandwidth(source, 30);
        lab.injectFault(source, ComponentFault.DISK_ERROR);
        assertThat(guest.appendLineToDisk("line")).isPresent();
        cluster.awaitField(VM_NAME, "explanation", "[1-9][0-9]? ?%");
    }

    @AfterEach
    void deleteVm() throws IOException {
        load.close();
        cluster.lab().healNetwork(source);
        cluster.repair(source);
        cluster.deleteVm(VM_NAME);
    }

    @Test
    void guestShutsDownWithoutWaitingForItsMigration() throws IOException {
        cluster.belay("vm stop " + VM_NAME);

        assertThat(cluster.vm(VM_NAME).path("explanation").asString())
                .startsWith("Stopped as requested");
        assertThat(cluster.belay("events " + VM_NAME))
                .contains("PairAborted")
                .doesNotContain("FailoverBegan");
        cluster.belay("vm start " + VM_NAME);
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
    }

    @Test
    void guestMigratesOnceTheMaintenanceOfItsTargetHasEnded() throws IOException {
        var bootId = guest.bootId();
        cluster.postServerAction(target, "/maintenance");
        try {
            cluster.awaitField(VM_NAME, "state", "Running");
            assertThat(cluster.serverOf(VM_NAME)).isEqualTo(source);
            assertThat(guest.appendLineToDisk("line")).isPresent();
            cluster.lab().healNetwork(source);
        } finally {
            cluster.postServerAction(target, "/activate");
        }

        cluster.awaitField(VM_NAME, "primary", target);
        assertThat(load.isMemoryIntact()).isTrue();
        assertThat(guest.bootId()).isEqualTo(bootId);
    }
}
