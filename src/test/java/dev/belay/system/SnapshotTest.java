package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Tests snapshots, incremental backups and disk growth, with a real guest at each protection level.
 * Some tests access a server's copies of mirrored disks directly, in the directory named "legs".
 */
@Tag("backup")
class SnapshotTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "snapshot", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private static final int SHELL_PORT = 10;
    private static final long MIB = 1 << 20;

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @AfterEach
    void cleanUp() {
        lab.servers().forEach(lab::start);
        lab.awaitReady(ClusterDriver.TIMEOUT);
        lab.get("/api/v1/vms")
                .orElseThrow()
                .forEach(vm -> cluster.deleteVm(vm.path("name").asString()));
    }

    /** The protection level also serves as the VM's name. */
    @ParameterizedTest
    @ValueSource(strings = {"restart", "component", "system"})
    void growsDiskAndRevertsToSnapshot(String level) throws IOException {
        var guest = createVmWithShell(level);
        runBelay("vm protect %s --level %s --wait", level, level);
        awaitProtected(level);
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        runBelay("vm snapshot %s one --wait", level);
        assertThat(guest.appendLineToDisk("discarded")).contains(2L);
        runBelay("vm snapshot %s two --wait", level);

        var bootId = guest.bootId();
        runBelay("vm change %s --disk data=200M", level);
        assertThat(guest.appendLineToDisk("during resize")).contains(3L);
        awaitProtected(level);
        assertThat(guest.bootId()).isEqualTo(bootId);
        assertThat(guest.appendLineToDisk("grown")).contains(4L);
        assertThat(guest.request(SHELL_PORT, "cat /sys/block/vda/size"))
                .contains(String.valueOf(200 * MIB / 512));
        assertThat(
                        guest.request(
                                SHELL_PORT,
                                "echo new | dd of=/dev/vda bs=1M seek=199 conv=fsync 2>/dev/null; echo $?"))
                .contains("0");
        for (var server : lab.servers()) {
            assertThat(diskCopy(server, level)).hasSize(200 * MIB);
            try (var file = new RandomAccessFile(diskCopy(server, level).toFile(), "r")) {
                file.seek(199 * MIB);
                assertThat(file.readLine()).isEqualTo("new");
            }
        }

        runBelay("vm snapshots %s --remove one", level);
        runBelay("vm revert %s two --yes --wait", level);
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(2);
        // Wait for protection only after the guest has booted. During an emulated boot, the
        // lockstep secondary may crash and be replaced.
        awaitProtected(level);
        assertThat(Files.mismatch(diskCopy("alpha", level), diskCopy("bravo", level)))
                .isEqualTo(-1);

        // The VM no longer needs the snapshot, not even to create a new mirror.
        runBelay("vm snapshots %s --remove two", level);
        assertThat(runBelay("vm snapshots %s", level)).contains("no snapshots");
        runBelay("vm migrate %s %s --wait", level, cluster.otherServer(cluster.serverOf(level)));
        awaitProtected(level);
        assertThat(guest.appendLineToDisk("after")).contains(3L);
    }

    @Test
    void revertCompletesAfterPowerCut() {
        var guest = cluster.createVm("cut", TestVm.Disk.MIRRORED);
        awaitProtected("cut");
        guest.appendLineToDisk("kept");
        runBelay("vm snapshot cut one --wait");
        guest.appendLineToDisk("discarded");
        var server = cluster.serverOf("cut");

        lab.cutPower(server);
        runBelay("vm revert cut one --yes");

        cluster.awaitRunning("cut");
        lab.start(server);
        awaitProtected("cut");
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        assertThat(runBelay("vm verify cut --no-repair")).doesNotContain("differ");
    }

    @Test
    void incrementalBackupContainsOnlyChangesAndCanBeRestored(@TempDir Path directory)
            throws IOException {
        var random = new Random(1);
        var diskContent = new byte[64 * (int) MIB];
        random.nextBytes(diskContent);
        var image = Files.write(directory.resolve("full.raw"), diskContent);
        var backupRoot = Files.createDirectory(directory.resolve("backups"));
        runBelay("vm create data --memory 64M --image %s --wait", image);
        awaitProtected("data");
        runBelay("vm stop data --kill --wait");
        var fullBackup = backUpDataVm(backupRoot);

        for (int i = 0; i < diskContent.length / 4096 / 100; i++) {
            var block = new byte[4096];
            random.nextBytes(block);
            System.arraycopy(
                    block,
                    0,
                    diskContent,
                    4096 * (1 + random.nextInt(diskContent.length / 4096 - 1)),
                    block.length);
        }
        for (var server : lab.servers()) {
            Files.write(lab.disksDirectory(server).resolve("legs/data/root.raw"), diskContent);
        }
        // Until an operator accepts the edit, backups are doubtful and replace no trusted one.
        runBelay("vm start data --copy-on alpha --yes --wait");
        awaitProtected("data");
        stopVm("data");
        var incrementalBackup = backUpDataVm(backupRoot);

        double ratio =
                (double) Files.size(incrementalBackup.resolve("root.qcow2"))
                        / Files.size(fullBackup.resolve("root.qcow2"));
        System.out.printf("measured: the increment is %.2f%% of the full backup%n", 100 * ratio);
        assertThat(ratio).isLessThan(0.02);
        assertThat(runBelay("vm backup verify %s", backupRoot)).doesNotContain("damaged");
        runBelay("vm restore %s --as copy --wait", incrementalBackup);
        assertThat(lab.disksDirectory(cluster.serverOf("copy")).resolve("legs/copy/root.raw"))
                .hasBinaryContent(diskContent);
        runBelay("vm clone data twin");
        runBelay("vm start twin --wait");
        assertThat(lab.disksDirectory(cluster.serverOf("twin")).resolve("legs/twin/root.raw"))
                .hasBinaryContent(diskContent);

        runBelay("vm clone data older --from %s", fullBackup.getFileName());
        runBelay("vm start older --wait");
        assertThat(lab.disksDirectory(cluster.serverOf("older")).resolve("legs/older/root.raw"))
                .hasSameBinaryContentAs(image);

        var movedBackup = Files.move(fullBackup, directory.resolve("away"));
        var refusal =
                RawApi.call(
                        lab,
                        "POST",
                        "/api/v1/vms/data/revert?to=" + incrementalBackup.getFileName(),
                        "");
        assertThat(refusal.errorText())
                .contains(
                        "depends on the backup " + fullBackup.getFileName(), "Nothing was changed");
        Files.move(movedBackup, fullBackup);
        var thirdBackup = backUpDataVm(backupRoot);
        assertThat(fullBackup).as("parent of the retained incremental backup").exists();
        assertThat(Files.size(thirdBackup.resolve("root.qcow2")))
                .as("size of the full backup that starts a new chain")
                .isGreaterThan(60 * MIB);

        callApi("PUT", "/backup-pins/test?folder=" + incrementalBackup);
        backUpDataVm(backupRoot);
        assertThat(
                        callApi("DELETE", "/vms/data/backups/" + incrementalBackup.getFileName())
                                .toString())
                .contains("still needs");
        assertThat(fullBackup).as("parent of the pinned incremental backup").exists();
        callApi("DELETE", "/backup-pins/test");
        backUpDataVm(backupRoot);
        assertThat(fullBackup).doesNotExist();
    }

    @Test
    void undoesRevertWhileSnapshotIsUnavailable() throws IOException {
        var guest = cluster.createVm("undo", TestVm.Disk.MIRRORED);
        awaitProtected("undo");
        guest.appendLineToDisk("saved");
        runBelay("vm snapshot undo pre --wait");
        guest.appendLineToDisk("after the snapshot");
        var snapshotServers = callApi("GET", "/vms/undo/backups").at("/0/servers");
        assertThat(snapshotServers).hasSize(1);
        stopVm("undo");
        addExtraDisk();
        startVm("undo", guest);
        awaitProtected("undo");
        stopVm("undo");

        assertThatThrownBy(() -> runBelay("vm revert undo pre")).hasMessageContaining("(extra)");
        assertThat(runBelay("vm revert undo pre --yes")).contains("detached: extra");
        assertThat(callApi("GET", "/disks").path("disks"))
                .filteredOn(file -> file.path("vm").asString().equals("undo"))
                .isNotEmpty()
                .noneMatch(file -> file.path("free").asBoolean());
        assertThat(addExtraDisk()).contains("'extra' is a new disk");

        var snapshotServer = snapshotServers.path(0).asString();
        lab.cutPower(snapshotServer);
        assertThat(runBelay("vm snapshots undo")).contains("pre", "unavailable", snapshotServer);
        assertThat(callApi("POST", "/vms/undo/snapshots?as=pre").toString())
                .contains("already has");
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> runBelay("vm revert undo --undo").contains("again"));
        startVm("undo", guest);
        assertThat(guest.diskLineCount()).isEqualTo(2);

        lab.start(snapshotServer);
        awaitProtected("undo");
        assertThat(callApi("GET", "/vms/undo/backups").at("/0/servers")).isEqualTo(snapshotServers);
        runBelay("vm revert undo pre --yes --wait");
        cluster.awaitReachable(guest);
        assertThat(guest.diskLineCount()).isEqualTo(1);
        awaitProtected("undo");
        stopVm("undo");
        runBelay("vm revert undo --undo");
        startVm("undo", guest);
        assertThat(guest.diskLineCount()).isEqualTo(2);
        awaitProtected("undo");
        assertThat(Files.mismatch(diskCopy("alpha", "undo"), diskCopy("bravo", "undo")))
                .isEqualTo(-1);
    }

    /** Adds a disk to the VM named "undo", and returns the API's warnings. */
    private String addExtraDisk() {
        var spec = (ObjectNode) cluster.vm("undo");
        spec.withArray("disks")
                .addObject()
                .put("name", "extra")
                .put("kind", "mirrored")
                .put("sizeMiB", 8);
        var response = RawApi.call(lab, "PUT", "/api/v1/vms/undo", spec.toString());
        assertThat(response.status()).as(response.errorText()).isEqualTo(202);
        return response.body().path("warnings").toString();
    }

    private void stopVm(String vm) {
        runBelay("vm stop %s --kill --wait", vm);
    }

    private void startVm(String vm, GuestClient guest) {
        callApi("POST", "/vms/" + vm + "/start");
        cluster.awaitReachable(guest);
    }

    private JsonNode callApi(String method, String path) {
        return RawApi.call(lab, method, "/api/v1" + path, "").body();
    }

    private GuestClient createVmWithShell(String name) {
        var guest = cluster.createVm(name, TestVm.Disk.MIRRORED);
        runBelay("vm stop %s --wait", name);
        var spec = (ObjectNode) cluster.vm(name);
        spec.put("commandLine", spec.path("commandLine").asString() + " belay.shell=" + SHELL_PORT);
        assertThat(RawApi.call(lab, "PUT", "/api/v1/vms/" + name, spec.toString()).status())
                .isEqualTo(202);
        runBelay("vm start %s", name);
        cluster.awaitReachable(guest);
        return guest;
    }

    /** Backs up the VM named "data", and returns the directory of the new backup. */
    private Path backUpDataVm(Path backupRoot) throws IOException {
        var json =
                runBelay("vm backup data --to %s --keep 2 -o json", backupRoot)
                        .lines()
                        .filter(line -> line.startsWith("{"))
                        .findFirst()
                        .orElseThrow();
        return Path.of(Mappers.PLAIN.readTree(json).path("folder").asString());
    }

    private Path diskCopy(String server, String vm) {
        return lab.disksDirectory(server).resolve("legs/%s/data.raw".formatted(vm));
    }

    private void awaitProtected(String vm) {
        new DebianTestVm(lab, vm, "").awaitProtected();
    }

    private String runBelay(String argsFormat, Object... values) {
        try {
            return Script.run(
                    ("../../belay " + argsFormat.formatted(values) + " --lab " + lab.name())
                            .split(" "));
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }
}
