package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.ComponentFault;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the CLI commands on a mirrored VM that uses the fast path: QEMU writes to its disks
 * directly instead of through a storage daemon. Each server keeps its disk copies in a directory
 * named "legs".
 */
@Tag("disks")
class FastPathTest {
    private static final String VM = "fast";

    @RegisterExtension static final LabExtension LAB = new LabExtension("fast-path");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    /** Returns the output of {@code belay vm …}, and its exit code. */
    private String runVmCommand(String args) throws IOException {
        return Script.run(
                "sh",
                "-c",
                "../../belay vm $0 --api $1; echo exit $?",
                args,
                lab.apiUris().getFirst().toString());
    }

    @Test
    void backsUpAndVerifiesThenFailsOverWhenDiskHangs(@TempDir Path backupDirectory)
            throws IOException {
        var labVm =
                lab.createVm(
                        TestVm.of(VM)
                                .withLevel("COMPONENT")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withFastPath(true)
                                .withBootTimeout(ClusterDriver.TIMEOUT));
        var mirroredVm = new MirroredVmDriver(cluster, VM, new GuestClient(labVm.address()));
        mirroredVm.awaitMirrored();
        var primaryServer = cluster.serverOf(VM);
        var mirrorServer = cluster.otherServer(primaryServer);

        assertThat(runVmCommand("protect fast --level system")).contains("fastPath", "exit 1");
        assertThat(runVmCommand("backup fast --to " + backupDirectory))
                .contains("on server " + mirrorServer, "exit 0");
        try (var mirrorCopy =
                new RandomAccessFile(
                        lab.disksDirectory(mirrorServer).resolve("legs/fast/data.raw").toFile(),
                        "rws")) {
            mirrorCopy.seek(mirrorCopy.length() - (1 << 20));
            mirrorCopy.write(1);
        }
        assertThat(runVmCommand("verify fast --no-repair"))
                .contains("at least 512 bytes", "exit 1");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> runVmCommand("show fast").contains("The disk copies of fast differ"));
        assertThat(runVmCommand("verify fast"))
                .contains("Repaired from the copy on " + primaryServer, "exit 0");
        mirroredVm.awaitMirrored();
        assertThat(runVmCommand("verify fast")).contains("are identical", "exit 0");

        long epoch = cluster.epoch(VM);
        mirroredVm.assertNoWriteLost(() -> {
            lab.injectFault(primaryServer, ComponentFault.DISK_HANG);
            cluster.awaitNewerEpoch(VM, epoch, mirroredVm.guest());
        });
        assertThat(cluster.serverOf(VM)).isEqualTo(mirrorServer);
        assertThat(runVmCommand("backup fast --to " + backupDirectory))
                .contains("only from its mirror", "exit 1");
        assertThat(runVmCommand("verify fast")).contains("both disk copies in sync", "exit 1");
    }
}
