package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.ChangeMapFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Operations on servers that have no memory to spare. The VMs never boot, so they touch none. */
@Tag("backup")
class FullClusterTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("full");

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    private void create(String name, int memoryMiB) {
        var spec =
                "{\"name\": \"%s\", \"memoryMiB\": %d, \"disks\": [{\"name\": \"d\", \"kind\": \"mirrored\", \"sizeMiB\": 8}]}"
                        .formatted(name, memoryMiB);
        assertThat(RawApi.call(lab, "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
        awaitMirrored(name);
    }

    private void awaitMirrored(String name) {
        cluster.awaitField(name, "secondary", "alpha|bravo");
        cluster.awaitRunning(name);
    }

    @Test
    void restoreNeedsNoMoreMemoryAndRebootThatDoesIsRefused(@TempDir Path backups)
            throws IOException {
        int serverMiB = cluster.node("alpha").path("memoryMiB").asInt();
        create("a", serverMiB * 3 / 5);
        create("b", serverMiB * 3 / 5);
        create("c", serverMiB / 5);
        cluster.belay("vm backup a --to " + backups);

        assertThat(cluster.belay("vm change c --memory %dM".formatted(serverMiB / 2)))
                .contains("No server has room");
        long epoch = cluster.epoch("c");
        assertThatThrownBy(() -> cluster.belay("vm reboot c --kill"))
                .hasMessageContaining("could not start again");
        assertThat(cluster.epoch("c")).isEqualTo(epoch);
        cluster.belay("vm change c --discard-pending");

        cluster.belay("cluster capacity --enforce");
        cluster.belay(
                "vm restore --replace --wait " + BackupDirectory.listIn(backups).getFirst().path());
        awaitMirrored("a");
        List.of("a", "b", "c").forEach(cluster::deleteVm);
    }

    @Test
    void renamedVmUsesBothItsCopies() throws IOException {
        create("web", 32);
        // Without a sync point, any start would compare the whole disk.
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        ChangeMap.of(lab.disksDirectory("alpha").resolve("legs/web/d.raw"))
                                .access(ChangeMapFormat::readSyncPoint)
                                .isPresent());
        cluster.belay("vm stop web --kill --wait");
        var inodes = new ArrayList<Object>();
        for (var server : lab.servers()) {
            inodes.add(
                    Files.getAttribute(
                            lab.disksDirectory(server).resolve("legs/web/d.raw"), "unix:ino"));
        }
        cluster.belay("vm rename web shop");
        create("web", 32);

        cluster.belay("vm start shop --wait");
        awaitMirrored("shop");

        for (var server : lab.servers()) {
            assertThat(
                            Files.getAttribute(
                                    lab.disksDirectory(server).resolve("legs/shop/d.raw"),
                                    "unix:ino"))
                    .isEqualTo(inodes.removeFirst());
        }
        assertThat(lab.lastLogLines(cluster.serverOf("shop"), 5000))
                .anyMatch(line -> line.contains("shop") && line.contains("MiB of recent changes"));
        List.of("web", "shop").forEach(cluster::deleteVm);
    }

    @Test
    void restoreReplacesVmThatHasGainedLocalDisk(@TempDir Path backups) throws IOException {
        create("files", 32);
        cluster.belay("vm backup files --to " + backups);
        var backup = BackupDirectory.listIn(backups).getFirst().path();
        var local = Files.write(backups.resolve("local.raw"), new byte[1 << 20]);
        cluster.belay("vm stop files --kill --wait");
        var spec = lab.get("/api/v1/vms/files").orElseThrow();
        spec.withArrayProperty("disks")
                .addObject()
                .put("name", "l")
                .put("kind", "local")
                .put("path", local.toString());
        assertThat(RawApi.call(lab, "PUT", "/api/v1/vms/files", spec.toString()).status())
                .isEqualTo(202);

        assertThat(cluster.belay("vm restore --replace --wait " + backup))
                .contains("are detached: " + local);
        awaitMirrored("files");
        assertThat(local).exists();
        cluster.deleteVm("files");
    }

    @Test
    void newVmIsNotToldToRemoveBackupsOfRenamedOne(@TempDir Path backups) throws IOException {
        create("old", 32);
        cluster.belay("vm backup old --keep 1 --to " + backups);
        cluster.belay("vm stop old --kill --wait");
        cluster.belay("vm rename old kept");
        create("old", 32);

        assertThat(cluster.belay("vm backup old --keep 1 --to " + backups))
                .doesNotContain("remove them");
        assertThat(cluster.belay("vm backups kept")).contains("old-2");
        List.of("old", "kept").forEach(cluster::deleteVm);
    }
}
