package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.qemu.disk.ChangeMap;
import java.io.IOException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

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

    /** Until a sync point covers the last write, a flush of the mirror would find the fault. */
    @BeforeEach
    void createIdleVm() throws IOException {
        var guest = cluster.createVmWithShell(VM_NAME, "{'level': 'component'}");
        vm = new MirroredVmDriver(cluster, VM_NAME, guest);
        vm.awaitMirrored();
        primary = cluster.serverOf(VM_NAME);
        mirror = cluster.otherServer(primary);

        guest.runShell("sync; sync");
        var map = ChangeMap.of(cluster.lab().diskCopy(primary, VM_NAME).file());
        await("a sync point covers all writes")
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() ->
                        map.access(file -> {
                            var point = file.readSyncPoint().orElseThrow().local();
                            return point.equals(file.readHeader().current())
                                    && file.changesSince(point).bytes() == 0;
                        }));
    }

    @AfterEach
    void deleteVm() {
        cluster.lab().servers().forEach(cluster::repair);
        cluster.deleteVm(VM_NAME);
    }

    @Test
    void dropsMirrorWhoseDiskHasFailed() {
        cluster.lab().injectFault(mirror, ComponentFault.DISK_ERROR);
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
