package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.bench.XfsDisks;
import dev.belay.lab.Lab;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Takes snapshots on XFS, and reverts and clones from them. */
@Tag("backup")
class ReflinkTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("reflink");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void snapshotRevertAndCloneShareBlocksAndHaveTheRightData(@TempDir Path directory)
            throws IOException {
        XfsDisks.mount(lab);
        var vm = ChecksummedVm.create(cluster, "web", "{}");
        var random = new Random(79);
        vm.writeAtRandom(random);
        var checksum = vm.checksum();

        var snapshot = snapshot("one");
        assertSharesBlocks(Path.of(snapshot, "data.qcow2"));
        assertThat(Script.run(System.getenv("BELAY_QEMU_IMG"), "check", snapshot + "/data.qcow2"))
                .contains("No errors");
        assertThat(ChecksummedVm.checksumOf(ChecksummedVm.extract(snapshot, directory)))
                .isEqualTo(checksum);

        vm.writeAtRandom(random);
        cluster.belay("vm revert web one --yes --wait");
        vm.awaitProtected();
        assertThat(vm.checksum()).isEqualTo(checksum);
        assertSharesBlocks(diskOf("web"));

        cluster.belay("vm stop web --wait");
        assertThat(cluster.belay("vm clone web twin")).doesNotContain("not in the backup");
        cluster.belay("vm start twin --wait");
        assertSharesBlocks(diskOf("twin"));
        assertThat(ChecksummedVm.checksumOf(diskOf("twin"))).isEqualTo(checksum);
    }

    private String snapshot(String name) throws IOException {
        cluster.belay("vm snapshot web %s --wait".formatted(name));
        return lab.get("/api/v1/vms/web/backups").orElseThrow().at("/0/folder").asString();
    }

    private Path diskOf(String vm) {
        return lab.disksDirectory(cluster.serverOf(vm)).resolve("legs/" + vm + "/data.raw");
    }

    private static void assertSharesBlocks(Path file) throws IOException {
        assertThat(Script.run("/usr/sbin/filefrag", "-v", file.toString())).contains("shared");
    }
}
