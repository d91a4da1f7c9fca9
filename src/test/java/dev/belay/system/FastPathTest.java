package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.PartFault;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A mirrored VM on the fast path, in a cluster and through the command line. */
@Tag("disks")
class FastPathTest {
    private static final String VM = "fast";

    @RegisterExtension static final LabExtension LAB = new LabExtension("fast-path");

    private final Lab lab = LAB.lab();
    private final Cluster cluster = new Cluster(lab);

    /** Returns the output of {@code belay vm …}, and its exit code. */
    private String vm(String words) throws IOException {
        return Script.run(
                "sh",
                "-c",
                "../../belay vm $0 --api $1; echo exit $?",
                words,
                lab.apis().getFirst().toString());
    }

    @Test
    void itIsVerifiedBackedUpAndRestartedWhenItsDiskHangs(@TempDir Path backups)
            throws IOException {
        var created =
                lab.vm(
                        TestVm.of(VM)
                                .withLevel("COMPONENT")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withFastPath(true)
                                .withAwait(Cluster.PATIENCE));
        var copied = new CopiedVm(cluster, VM, new Guest(created.address()));
        copied.awaitMirrored();
        var server = cluster.server(VM);
        var mirror = cluster.other(server);

        assertThat(vm("protect fast --level system")).contains("fastPath", "exit 1");
        assertThat(vm("backup fast --to " + backups)).contains("on server " + mirror, "exit 0");
        try (var copy =
                new RandomAccessFile(
                        lab.disks(mirror).resolve("legs/fast/data.raw").toFile(), "rws")) {
            copy.seek(copy.length() - (1 << 20));
            copy.write(1);
        }
        assertThat(vm("verify fast --no-repair")).contains("at least 512 bytes", "exit 1");
        await().atMost(Cluster.PATIENCE)
                .until(() -> vm("show fast").contains("The disk copies of fast differ"));
        assertThat(vm("verify fast")).contains("Repaired from the copy on " + server, "exit 0");
        copied.awaitMirrored();
        assertThat(vm("verify fast")).contains("are identical", "exit 0");

        long epoch = cluster.epoch(VM);
        copied.keepsLines(() -> {
            lab.fail(server, PartFault.DISK_HANG);
            cluster.awaitNewer(VM, epoch, copied.guest());
        });
        assertThat(cluster.server(VM)).isEqualTo(mirror);
        assertThat(vm("backup fast --to " + backups)).contains("only from its mirror", "exit 1");
        assertThat(vm("verify fast")).contains("both disk copies in sync", "exit 1");
    }
}
