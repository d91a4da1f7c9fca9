package dev.belay.system;

import dev.belay.lab.ComponentFault;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Fails the mirror's disk while the guest is idle, so that no write reveals the fault. The files
 * that the mirror has open stay unusable after the disk is repaired.
 */
@Tag("disks")
class IdleMirrorTest {
    private static final String VM_NAME = "idle";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());
    private MirroredVmDriver vm;
    private String primary;
    private String mirror;

    @BeforeEach
    void createIdleVm() throws IOException {
        var guest = cluster.createVmWithShell(VM_NAME, "{'level': 'component'}");
        vm = new MirroredVmDriver(cluster, VM_NAME, guest);
        vm.awaitMirrored();
        primary = cluster.serverOf(VM_NAME);
        mirror = cluster.otherServer(primary);
        vm.awaitIdle();
    }

    @AfterEach
    void deleteVm() {
        cluster.lab().servers().forEach(cluster::repair);
        cluster.deleteVm(VM_NAME);
    }

    @ParameterizedTest
    @EnumSource(names = {"DISK_ERROR", "DISK_FULL"})
    void dropsMirrorWhoseDiskHasFailed(ComponentFault fault) {
        cluster.lab().injectFault(mirror, fault);
        cluster.awaitField(VM_NAME, "secondary", "^null$");
        cluster.repair(mirror);

        assertMirrorProtectsGuest();
    }

    /**
     * The pause hides the fault from the sensor, so the mirror outlives it. So does a mirror that
     * is kept because the VM's own drive is failing.
     */
    @Test
    void replacesMirrorWhoseFileSystemWasMountedAgain() {
        var epoch = cluster.epoch(VM_NAME);
        cluster.lab().pauseNodeProcess(mirror);
        try {
            cluster.lab().injectFault(mirror, ComponentFault.DISK_ERROR);
            cluster.lab().repair(mirror, ComponentFault.Component.DISK);
        } finally {
            cluster.lab().resumeNodeProcess(mirror);
        }

        cluster.awaitNewerEpoch(VM_NAME, epoch, vm.guest());
        assertMirrorProtectsGuest();
    }

    private void assertMirrorProtectsGuest() {
        vm.awaitMirrored();
        vm.assertUninterrupted(() -> {
            cluster.lab().injectFault(primary, ComponentFault.DISK_ERROR);
            cluster.awaitField(VM_NAME, "primary", mirror);
        });
    }
}
