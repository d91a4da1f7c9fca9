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

/** What 0.2.0 stored: format 3, and a backup. */
@Tag("update")
class ThirdReleaseDataTest extends ReleasedCluster {
    private static final Stored STORED = new Stored("0.2.0");
    private static final Instant POWER_IS_BACK = Instant.parse("2026-12-26T16:40:00Z");

    @TempDir static Path folder;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("released3", ThirdReleaseDataTest::options);

    ThirdReleaseDataTest() {
        super(LAB, STORED);
    }

    private static LabOptions options(LabOptions options) {
        return STORED.unpack(options, folder)
                .withEnvironment(RecordedTime.environment(POWER_IS_BACK, folder));
    }

    @Test
    void itHasTheSameImagesAndDisks() {
        awaitThat(() -> assertHolds(get("/api/v1/images"), STORED.json("images.json")));
        for (var vm : List.of("web", "twin")) {
            awaitThat(() ->
                    assertThat(filesOf(vm, get("/api/v1/disks")))
                            .hasSize(2)
                            .isEqualTo(filesOf(vm, STORED.json("files.json"))));
        }
    }

    @Test
    void itHasTheSamePlansForBackupsAndDrills() {
        awaitThat(() -> assertHolds(get("/api/v1/backups"), STORED.json("backups.json")));
        awaitThat(() -> assertHolds(get("/api/v1/drills"), STORED.json("drills.json")));
    }

    /** This runs last, as it replaces a VM. */
    @Test
    @Order(Order.DEFAULT + 3)
    void itsBackupIsRestoredWithAllItsLines() throws IOException {
        var backups = Files.createDirectory(folder.resolve("backups"));
        Script.run("tar", "xJf", "releases/0.2.0/backup.tar.xz", "-C", backups.toString());
        var lab = LAB.lab();
        // The guest in the backup has the address of web.
        new Cluster(lab).delete("web");

        Script.run(
                "../../belay",
                "vm",
                "restore",
                backups.resolve("web-20261226-162921").toString(),
                "--as",
                "again",
                "--lab",
                lab.name());

        new Cluster(lab).awaitRunning("again");
        awaitLines("again", Objects.requireNonNull(STORED.disks().get("web")));
    }
}
