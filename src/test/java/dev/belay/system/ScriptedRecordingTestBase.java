package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * Adds the checks for what {@code record-release.sh} records of every release since 0.3.0:
 * incremental backups, snapshots and a TPM.
 */
abstract class ScriptedRecordingTestBase extends ReleaseUpgradeTestBase {
    // The recorded cluster log refers to files in this directory and in the shared one.
    private static final Path LAB_HOME = Path.of("/var/tmp/belay-recording");

    private final Recording recording;

    ScriptedRecordingTestBase(LabExtension labExtension, Recording recording) {
        super(labExtension, recording);
        this.recording = recording;
    }

    private static Path sharedDirectory(Recording recording) {
        return Path.of("/var/tmp/belay-" + recording.release());
    }

    static LabOptions restore(
            Recording recording, Instant restartTime, LabOptions options, Path tempDir) {
        var sharedDirectory = sharedDirectory(recording);
        try {
            Script.run("rm", "-rf", sharedDirectory.toString());
            Files.createDirectory(sharedDirectory);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        recording.extract("backup.tar.xz", sharedDirectory);
        return recording
                .unpack(options, tempDir)
                .withHome(LAB_HOME)
                .withEnvironment(RecordedTime.environment(restartTime, tempDir));
    }

    /** The superclass removes the links to the boot files, and then the directory. */
    @AfterAll
    void removeBackups() throws IOException {
        Script.run(
                "find",
                sharedDirectory(recording).toString(),
                "-mindepth",
                "1",
                "!",
                "-type",
                "l",
                "-delete");
    }

    JsonNode expectedTwinBackups() {
        return recording.json("backups-twin.json");
    }

    @Test
    void listsRecordedBackupsSnapshotsAndDisks() {
        assertEventually(
                () -> assertContainsJson(get("/api/v1/backups"), recording.json("backups.json")));
        assertEventually(() ->
                assertContainsJson(
                        get("/api/v1/vms/web/backups"), recording.json("backups-web.json")));
        assertEventually(
                () -> assertContainsJson(get("/api/v1/vms/twin/backups"), expectedTwinBackups()));
        for (var vm : List.of("web", "twin", "vault")) {
            assertEventually(() ->
                    assertThat(describeDiskFiles(vm, get("/api/v1/disks")))
                            .isNotEmpty()
                            .isEqualTo(describeDiskFiles(vm, recording.json("files.json"))));
        }
    }

    @Test
    @Order(Order.DEFAULT + 3)
    void importedVmUnsealsTpmSecret() {
        var tpm =
                new GuestTpm(
                        new GuestClient(get("/api/v1/vms/vault").path("address").asString()),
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
        awaitChecksum("twin", recording.checksum("twin/good"));
        awaitChecksum("web", recording.checksum("web/before-update"));

        var incrementalBackup = recording.json("backups-web.json").path(0);
        assertThat(incrementalBackup.hasNonNull("parent")).isTrue();
        revert("web", incrementalBackup.path("name").asString());
        awaitChecksum("web", recording.checksum("web"));
    }

    /** Returns what the test guest would answer to "?" if it booted from this backup. */
    static String checksumInBackup(Path backup, Path workDirectory) throws IOException {
        return Script.run(
                "sh",
                "-c",
                """
                e2fsck -fy "$0" >/dev/null 2>&1    # replays the journal
                debugfs -R 'cat /log' "$0" >"$0.log" 2>/dev/null
                echo "$(wc -l <"$0.log") $(sha256sum <"$0.log" | cut -c 1-64)"
                """,
                ChecksummedVm.extract(backup.toString(), workDirectory).toString());
    }

    private void revert(String vm, String backup) throws IOException {
        Script.run(
                "../../belay",
                "vm",
                "revert",
                vm,
                backup,
                "--yes",
                "--api=" + cluster().lab().apiUri("witness"));
    }
}
