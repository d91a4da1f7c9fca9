package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.Checksum;
import dev.belay.input.Mappers;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.ObjectNode;

/**
 * Backs up a stopped VM to a mounted directory, and restores the backup. The restored VM must keep
 * working after the directory is unmounted.
 */
@Tag("backup")
class RestoreTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("restore");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    private static String runVmCommand(String args) throws IOException {
        return Script.run(
                "../../belay vm %s --lab %s".formatted(args, LAB.lab().name()).split(" "));
    }

    private static Path backUp(Path backupDir, String options) throws IOException {
        return Path.of(
                Pattern.compile(backupDir + "/web-[-\\d]+")
                        .matcher(runVmCommand("backup web --to " + backupDir + options))
                        .results()
                        .findFirst()
                        .orElseThrow()
                        .group());
    }

    private void awaitProtected() {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.vm("web").path("protection").asString())
                                .isEqualTo("PROTECTED"));
    }

    @Test
    void restoredVmKeepsWorkingAfterBackupStorageIsUnmounted(@TempDir Path backupDir)
            throws IOException {
        var guest = cluster.createVm("web", TestVm.Disk.MIRRORED);
        assertThat(guest.appendLineToDisk("kept")).contains(1L);
        runOnServers("mount --bind %1$s %1$s".formatted(backupDir));
        try {
            runVmCommand("stop web --wait");
            var backup = backUp(backupDir, "");
            runVmCommand("start web --wait");
            cluster.awaitReachable(guest);
            assertThat(guest.appendLineToDisk("undone")).contains(2L);

            assertOversizedBackupIsRejected(backup);
            assertUnreadableLegacyBackupIsRejected(backup);
            assertEditedBackupReadsNoOtherFile(backup);
            runVmCommand("restore --replace --wait " + backup);
            awaitProtected();
            var nextBackup = backUp(backupDir, " --keep 1");
            assertThat(backup).doesNotExist();
            assertServersRejectDamagedBackup(nextBackup);
            Script.run("rm", "-r", nextBackup.toString());
        } finally {
            runOnServers("umount --lazy " + backupDir);
        }
        assertThat(
                        RawApi.call(LAB.lab(), "POST", "/api/v1/vms/web/backup?to=" + backupDir, "")
                                .errorText())
                .contains("Mount the backup storage", "--accept-mount");
        assertThat(backupDir).isEmptyDirectory();

        var originalServer = cluster.serverOf("web");
        long epoch = cluster.epoch("web");
        LAB.lab().cutPower(originalServer);
        cluster.awaitNewerEpoch("web", epoch, guest);
        LAB.lab().start(originalServer);
        awaitProtected();
        assertThat(guest.diskLineCount()).isEqualTo(1);
        // A server can be a mirror before it has examined its QEMU, which a migration needs.
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.node(originalServer).hasNonNull("qemu"));
        runVmCommand("move web --wait " + originalServer);
        runVmCommand("stop web --wait");
        runVmCommand("change web --memory 160M");
        assertThat(backUp(backupDir, " --accept-mount")).isDirectory();
        runVmCommand("start web --wait");
        awaitProtected();
        cluster.awaitReachable(guest);
        assertDamageCostsNoIntactBackup(backupDir, guest);
    }

    /** Nobody verifies the second backup before the third would build on it. */
    private void assertDamageCostsNoIntactBackup(Path backupDir, GuestClient guest)
            throws IOException {
        var options = " --series damage --keep 2 --accept-mount";
        var intact = backUp(backupDir, options);
        var damaged = backUp(backupDir, options + " --full");
        var image = damaged.resolve("data.qcow2");
        var modifiedAt = Files.getLastModifiedTime(image);
        var bytes = Files.readAllBytes(image);
        // Nothing reads the padding of the first cluster, so only the checksum can tell.
        Arrays.fill(bytes, 8192, 8196, (byte) 1);
        Files.setLastModifiedTime(Files.write(image, bytes), modifiedAt);
        assertThat(guest.appendLineToDisk("changed")).isPresent();

        var next = backUp(backupDir, options);

        assertThat(new BackupDirectory(next).parentBackup()).isEmpty();
        runVmCommand("backup verify " + intact);
        assertThat(runVmCommand("backups web"))
                .containsPattern(damaged.getFileName() + " .*failed its last verification");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.overview())
                                .contains("A backup of web is damaged", damaged.toString()));

        assertThatThrownBy(() -> runVmCommand("backups web --remove-damaged"))
                .hasMessageContaining("add --yes");
        assertThat(damaged).isDirectory();
        runVmCommand("backups web --remove-damaged --yes");
        assertThat(damaged).doesNotExist();
        assertThat(List.of(intact, next)).allSatisfy(backup -> assertThat(backup).isDirectory());
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(
                        () -> assertThat(cluster.overview()).doesNotContain("of web is damaged"));
    }

    /** Replaces the image with one whose backing file only root can read, and then undoes that. */
    private void assertEditedBackupReadsNoOtherFile(Path backup) throws IOException {
        runVmCommand("restore %s --as early --no-start".formatted(backup));
        var secret =
                Files.writeString(
                        Files.createTempFile(backup.resolveSibling(""), "secret", ""), "secret");
        var image = backup.resolve("data.qcow2");
        var manifest = backup.resolve("backup.json");
        var originalImage = Files.readAllBytes(image);
        var originalManifest = Files.readString(manifest);
        Script.run(
                System.getenv("BELAY_QEMU_IMG"),
                "create",
                "-f",
                "qcow2",
                "-F",
                "raw",
                "-b",
                secret.toString(),
                image.toString(),
                "1M");
        var checksum = Checksum.of(image, _ -> {});
        var editedManifest = (ObjectNode) Mappers.PLAIN.readTree(originalManifest);
        editedManifest
                .withObjectProperty("files")
                .putObject("data.qcow2")
                .put("bytes", checksum.bytes())
                .put("sha256", checksum.sha256());
        Files.writeString(manifest, editedManifest.toString());
        long epoch = cluster.epoch("web");

        for (var command :
                List.of(
                        "restore %s --as stolen",
                        "restore %s --replace",
                        "revert web %s --yes",
                        "clone web stolen --from %s")) {
            assertThatThrownBy(() -> runVmCommand(command.formatted(backup)))
                    .hasMessageContaining(secret + "', which is not in its chain")
                    .hasMessageNotContaining("Replaced web");
        }
        assertThat(cluster.epoch("web")).isEqualTo(epoch);
        assertThat(LAB.lab().get("/api/v1/vms/stolen")).isEmpty();

        // This VM was restored before the edit, and copies its disk only now.
        var start = RawApi.call(LAB.lab(), "POST", "/api/v1/vms/early/start", "");
        assertThat(start.status()).as(start.errorText()).isLessThan(300);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.vm("early").path("explanation").asString())
                                .contains("not in its chain"));
        cluster.deleteVm("early");

        Files.delete(secret);
        Files.write(image, originalImage);
        Files.writeString(manifest, originalManifest);
    }

    /** Calls the API directly, because the CLI would detect the damage before the servers do. */
    private void assertServersRejectDamagedBackup(Path backup) throws IOException {
        Files.write(backup.resolve("data.qcow2"), new byte[512], StandardOpenOption.APPEND);
        var spec = (ObjectNode) Mappers.PLAIN.readTree(backup.resolve("vm.json").toFile());
        spec.put("name", "damaged").remove("nics");
        assertThat(RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec.toString()).status())
                .isEqualTo(201);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.vm("damaged").path("explanation").asString())
                                .contains("does not match its checksum"));
        cluster.deleteVm("damaged");
    }

    /** The restore must be rejected without powering off the existing VM. */
    private static void assertOversizedBackupIsRejected(Path backup) throws IOException {
        var manifest = backup.resolve("backup.json");
        var original = Files.readString(manifest);
        Files.writeString(
                manifest, original.replaceFirst("(restoredBytes\\D+\\d+)", "$1" + "0".repeat(9)));
        assertThatThrownBy(() -> runVmCommand("restore --replace " + backup))
                .hasMessageContaining("The backup needs")
                .hasMessageNotContaining("Replaced web");
        Files.writeString(manifest, original);
    }

    /** Runs the command in the mount namespace of each server. */
    private void runOnServers(String command) throws IOException {
        for (var server : LAB.lab().servers()) {
            Script.run(
                    "nsenter -m -t %d %s".formatted(cluster.nodePid(server), command).split(" "));
        }
    }

    /** A legacy backup is one without a {@code backup.json} manifest. */
    private static void assertUnreadableLegacyBackupIsRejected(Path backup) throws IOException {
        var legacyBackup = Files.createDirectory(backup.resolveSibling("old"));
        Files.copy(backup.resolve("vm.json"), legacyBackup.resolve("vm.json"));
        var image = Files.readAllBytes(backup.resolve("data.qcow2"));
        Arrays.fill(image, image.length - 1500, image.length, (byte) -1);
        Files.write(legacyBackup.resolve("data.qcow2"), image);
        assertThatThrownBy(() -> runVmCommand("restore --replace " + legacyBackup))
                .hasMessageContaining("cannot be read")
                .hasMessageNotContaining("Replaced web");
        Script.run("rm", "-r", legacyBackup.toString());
    }
}
