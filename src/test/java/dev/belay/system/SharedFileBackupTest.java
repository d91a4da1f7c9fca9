package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.programs.SharedDiskVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Tests backups, reverts and clones of VMs with shared files. */
@Tag("storage")
class SharedFileBackupTest {
    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @BeforeEach
    void finishUpdate() {
        cluster.finishUpdate();
    }

    private String createFile(String name) throws IOException {
        var file = Files.createDirectories(lab.sharedDirectory()).resolve(name).toString();
        var format = name.substring(name.indexOf('.') + 1);
        Script.run(System.getenv("BELAY_QEMU_IMG"), "create", "-q", "-f", format, file, "32M");
        return file;
    }

    private String diskPath(String vm) {
        return cluster.vm(vm).at("/disks/0/path").asString();
    }

    @Test
    void sharedQcow2AndMirroredDiskAreSavedAndRevertedTogether(@TempDir Path backups)
            throws IOException {
        var original = createFile("mixed.qcow2");
        var guest =
                new GuestClient(
                        lab.createVm(
                                        "mixed",
                                        address ->
                                                SharedDiskVm.spec(
                                                        "mixed",
                                                        address,
                                                        List.of(original, "mirrored")))
                                .address());
        var blocks = new GuestBlocks(guest, List.of("vdb"));
        cluster.awaitReachable(guest);
        cluster.awaitField("mixed", "protection", "^PROTECTED");
        blocks.write('A');
        cluster.belay("vm backup mixed --to " + backups);
        long saved;
        try (var client = new ContinuousClient(guest.address(), 8)) {
            client.awaitMoreReplies(10);
            saved = client.replyCount();
            cluster.belay("vm snapshot mixed busy --wait");
            client.awaitMoreReplies(10);
            client.finish();
        }
        blocks.write('B');
        long latest = guest.diskLineCount();
        assertThat(cluster.belay("vm backup mixed --to " + backups)).doesNotContain("read in full");

        long epoch = cluster.epoch("mixed");
        cluster.belay("vm revert mixed busy --yes");
        cluster.awaitNewerEpoch("mixed", epoch, guest);
        assertThat(guest.diskLineCount()).isBetween(saved, latest - 10);
        assertThat(blocks.read()).isEqualTo(blocks.all('A'));
        assertThat(diskPath("mixed")).startsWith(lab.sharedDirectory() + "/mixed-disk0-");

        cluster.belay("vm stop mixed --wait");
        var movedAway = Files.move(Path.of(original), Path.of(original + ".moved"));
        assertThatThrownBy(() -> cluster.belay("vm revert mixed --undo"))
                .hasMessageContaining(original);
        Files.move(movedAway, Path.of(original));
        cluster.belay("vm revert mixed --undo");
        cluster.belay("vm start mixed --wait");
        cluster.awaitReachable(guest);
        assertThat(diskPath("mixed")).isEqualTo(original);
        assertThat(guest.diskLineCount()).isEqualTo(latest);
        assertThat(blocks.read()).isEqualTo(blocks.all('B'));

        try (var entries = Files.list(backups)) {
            var incremental =
                    entries.filter(entry -> entry.toString().contains("/mixed-"))
                            .sorted()
                            .toList()
                            .getLast();
            cluster.belay(
                    "vm restore %s --replace --storage mirrored --wait".formatted(incremental));
        }
        cluster.awaitReachable(guest);
        assertThat(cluster.vm("mixed").at("/disks/0/kind").asString()).isEqualTo("MIRRORED");
        assertThat(guest.diskLineCount()).isEqualTo(latest);
    }

    @Test
    void deletedVmIsRestoredToSharedStorageWithoutItsIso(@TempDir Path backups) throws IOException {
        var original = createFile("installed.raw");
        var iso = createFile("installer.raw");
        lab.createVm(
                "installed",
                _ -> {
                    var spec = SharedDiskVm.withoutGuest("installed", List.of(original));
                    spec.putArray("cdroms").addObject().put("name", "cd").put("image", iso);
                    return spec;
                });
        cluster.awaitRunning("installed");
        cluster.belay("vm stop installed --kill --wait");
        cluster.belay("vm backup installed --to " + backups);
        cluster.deleteVm("installed");
        Files.delete(Path.of(iso));

        var output =
                cluster.belay(
                        "vm restore %s --storage %s --wait"
                                .formatted(
                                        BackupDirectory.listIn(backups).getFirst().path(),
                                        lab.sharedDirectory()));

        assertThat(output).contains("empty CD drives");
        assertThat(diskPath("installed")).startsWith(lab.sharedDirectory() + "/installed-disk0-");
    }

    @Test
    void fastPathDiskIsClonedOnlyWhileStopped() throws IOException {
        var original = createFile("fast.qcow2");
        lab.createVm("fast", _ -> SharedDiskVm.withoutGuest("fast", List.of("fast " + original)));
        cluster.awaitRunning("fast");
        assertThatThrownBy(() -> cluster.belay("vm clone fast early"))
                .hasMessageContaining("only while its VM is stopped");

        cluster.belay("vm stop fast --kill --wait");
        assertThatThrownBy(() -> cluster.belay("vm clone fast lost --storage /missing"))
                .hasMessageContaining("not a writable directory");
        assertThat(cluster.belay("vm snapshots fast")).doesNotContain("clone-lost");
        cluster.belay("vm clone fast copy");

        assertThat(diskPath("copy")).startsWith(lab.sharedDirectory() + "/copy-disk0-");
        Script.run(System.getenv("BELAY_QEMU_IMG"), "compare", original, diskPath("copy"));
    }

    @Test
    void undoReturnsToOriginalDiskEachTime(@TempDir Path elsewhere) throws IOException {
        var original = createFile("undo.raw");
        lab.createVm("undo", _ -> SharedDiskVm.withoutGuest("undo", List.of(original)));
        cluster.awaitRunning("undo");
        cluster.belay("vm snapshot undo first --wait");
        cluster.belay("vm revert undo first --yes --wait");
        cluster.belay("vm stop undo --kill --wait");
        cluster.belay("vm revert undo --undo");
        assertThat(diskPath("undo")).isEqualTo(original);

        cluster.belay("vm revert undo first --yes --storage " + elsewhere);
        cluster.belay("vm revert undo --undo");
        assertThat(diskPath("undo")).isEqualTo(original);
    }

    @Test
    void cloneToSharedStorageIsRefusedAboveLevelRestart() throws IOException {
        lab.createVm(
                "pair",
                _ ->
                        SharedDiskVm.withoutGuest("pair", List.of("mirrored"))
                                .put("level", "component"));
        cluster.awaitRunning("pair");

        assertThatThrownBy(() ->
                        cluster.belay("vm clone pair other --storage " + lab.sharedDirectory()))
                .hasMessageContaining("Level component requires mirrored disks");
        assertThat(cluster.belay("vm snapshots pair")).doesNotContain("clone-other");
    }
}
