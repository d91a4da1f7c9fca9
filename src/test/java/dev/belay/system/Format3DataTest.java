package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that the current version starts from cluster data recorded with release 0.2.0 (data format
 * 3). The recording includes a backup.
 */
@Tag("update")
class Format3DataTest extends ReleaseUpgradeTestBase {
    private static final Recording RECORDING = new Recording("0.2.0");
    private static final Instant SIMULATED_RESTART_TIME = Instant.parse("2026-12-26T16:40:00Z");

    @TempDir static Path tempDir;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("released3", Format3DataTest::withRecordedData);

    Format3DataTest() {
        super(LAB, RECORDING);
    }

    private static LabOptions withRecordedData(LabOptions options) {
        return RECORDING
                .unpack(options, tempDir)
                .withEnvironment(RecordedTime.environment(SIMULATED_RESTART_TIME, tempDir));
    }

    @Test
    void preservesImagesAndDisks() {
        assertEventually(
                () -> assertContainsJson(get("/api/v1/images"), RECORDING.json("images.json")));
        for (var vm : List.of("web", "twin")) {
            assertEventually(() ->
                    assertThat(describeDiskFiles(vm, get("/api/v1/disks")))
                            .hasSize(2)
                            .isEqualTo(describeDiskFiles(vm, RECORDING.json("files.json"))));
        }
    }

    @Test
    void preservesBackupAndDrillSchedules() {
        assertEventually(
                () -> assertContainsJson(get("/api/v1/backups"), RECORDING.json("backups.json")));
        assertEventually(
                () -> assertContainsJson(get("/api/v1/drills"), RECORDING.json("drills.json")));
    }

    /** This test runs last, because it deletes a VM that the other tests need. */
    @Test
    @Order(Order.DEFAULT + 3)
    void restoresRecordedBackupWithAllData() throws IOException {
        var backupDirectory = Files.createDirectory(tempDir.resolve("backups"));
        Script.run("tar", "xJf", "releases/0.2.0/backup.tar.xz", "-C", backupDirectory.toString());
        var lab = LAB.lab();
        // Delete the VM "web" first, because the restored guest has the same IP address.
        new ClusterDriver(lab).deleteVm("web");

        Script.run(
                "../../belay",
                "vm",
                "restore",
                backupDirectory.resolve("web-20261226-162921").toString(),
                "--as",
                "restored",
                "--lab",
                lab.name());

        new ClusterDriver(lab).awaitRunning("restored");
        awaitChecksum("restored", Objects.requireNonNull(RECORDING.checksumsByVm().get("web")));
    }
}
