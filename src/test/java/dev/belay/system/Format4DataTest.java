package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the upgrade from release 0.3.0 (data format 4) by starting this build on cluster data
 * recorded with that release. The data includes incremental backups, snapshots and a TPM.
 */
@Tag("update")
@Tag("smoke")
class Format4DataTest extends ReleaseUpgradeTestBase {
    private static final Recording RECORDING = new Recording("0.3.0");
    private static final Instant SIMULATED_RESTART_TIME = Instant.parse("2026-12-31T01:00:00Z");

    // These two paths must not change, because the recorded cluster log refers to files under them.
    private static final Path LAB_HOME = Path.of("/var/tmp/belay-recording");
    private static final Path SHARED_DIRECTORY = Path.of("/var/tmp/belay-0.3.0");

    @TempDir static Path tempDir;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("gold", Format4DataTest::restoreRecordedCluster);

    Format4DataTest() {
        super(LAB, RECORDING);
    }

    private static LabOptions restoreRecordedCluster(LabOptions options) {
        try {
            Script.run("rm", "-rf", SHARED_DIRECTORY.toString());
            Files.createDirectory(SHARED_DIRECTORY);
            Script.run(
                    "tar",
                    "xJf",
                    "releases/0.3.0/backup.tar.xz",
                    "-C",
                    SHARED_DIRECTORY.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return RECORDING
                .unpack(options, tempDir)
                .withHome(LAB_HOME)
                .withEnvironment(RecordedTime.environment(SIMULATED_RESTART_TIME, tempDir));
    }

    @AfterAll
    static void removeBackups() throws IOException {
        Script.run("rm", "-rf", SHARED_DIRECTORY.resolve("backups").toString());
    }

    @Test
    void listsRecordedBackupsSnapshotsAndDisks() {
        assertEventually(
                () -> assertContainsJson(get("/api/v1/backups"), RECORDING.json("backups.json")));
        assertEventually(() ->
                assertContainsJson(
                        get("/api/v1/vms/web/backups"), RECORDING.json("backups-web.json")));
        // The recording lists the backup of VM "twin" on both servers, because alpha could read
        // bravo's disk when the recording was made. In this test, only bravo can read that backup.
        var expectedBackups = RECORDING.json("backups-twin.json");
        ((ObjectNode) expectedBackups.path(0)).putArray("servers").add("bravo");
        assertEventually(
                () -> assertContainsJson(get("/api/v1/vms/twin/backups"), expectedBackups));
        for (var vm : List.of("web", "twin", "vault")) {
            assertEventually(() ->
                    assertThat(describeDiskFiles(vm, get("/api/v1/disks")))
                            .isNotEmpty()
                            .isEqualTo(describeDiskFiles(vm, RECORDING.json("files.json"))));
        }
    }

    @Test
    @Order(Order.DEFAULT + 3)
    void importedVmUnsealsTpmSecret() {
        var tpm =
                new GuestTpm(
                        new GuestClient(get("/api/v1/vms/vault").path("address").asText()),
                        List.of("recorded"));

        assertEventually(() ->
                onGuestNetwork(() -> {
                    tpm.assertSecretsReadable();
                    return true;
                }));
    }

    @Test
    @Order(Order.DEFAULT + 4)
    void snapshotsAndLastIncrementalBackupRetainAllData() throws IOException {
        revert("twin", "good");
        revert("web", "before-update");
        awaitChecksum("twin", RECORDING.checksum("twin/good"));
        awaitChecksum("web", RECORDING.checksum("web/before-update"));

        var incrementalBackup = RECORDING.json("backups-web.json").path(0);
        assertThat(incrementalBackup.hasNonNull("parent")).isTrue();
        revert("web", incrementalBackup.path("name").asText());
        awaitChecksum("web", RECORDING.checksum("web"));
    }

    private static void revert(String vm, String backup) throws IOException {
        Script.run(
                "../../belay",
                "vm",
                "revert",
                vm,
                backup,
                "--yes",
                "--api=" + LAB.lab().apiUri("witness"));
    }
}
