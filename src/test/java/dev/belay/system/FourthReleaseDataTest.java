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

/** What 0.3.0 stored: format 4, with incremental backups, snapshots and a TPM. */
@Tag("update")
@Tag("smoke")
class FourthReleaseDataTest extends ReleasedCluster {
    private static final Stored STORED = new Stored("0.3.0");
    private static final Instant POWER_IS_BACK = Instant.parse("2026-12-31T01:00:00Z");

    // The cluster log has absolute paths below both directories.
    private static final Path LAB_HOME = Path.of("/var/tmp/belay-recording");
    private static final Path SHARED = Path.of("/var/tmp/belay-0.3.0");

    @TempDir static Path directory;

    @RegisterExtension
    static final LabExtension LAB = new LabExtension("gold", FourthReleaseDataTest::options);

    FourthReleaseDataTest() {
        super(LAB, STORED);
    }

    private static LabOptions options(LabOptions options) {
        try {
            Script.run("rm", "-rf", SHARED.toString());
            Files.createDirectory(SHARED);
            Script.run("tar", "xJf", "releases/0.3.0/backup.tar.xz", "-C", SHARED.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return STORED.unpack(options, directory)
                .withHome(LAB_HOME)
                .withEnvironment(RecordedTime.environment(POWER_IS_BACK, directory));
    }

    @AfterAll
    static void removeBackups() throws IOException {
        Script.run("rm", "-rf", SHARED.resolve("backups").toString());
    }

    @Test
    void itListsTheSameBackupsSnapshotsAndDisks() {
        awaitThat(() -> assertHolds(get("/api/v1/backups"), STORED.json("backups.json")));
        awaitThat(
                () -> assertHolds(get("/api/v1/vms/web/backups"), STORED.json("backups-web.json")));
        // In the recorded lab, alpha could also read bravo's disk.
        var twin = STORED.json("backups-twin.json");
        ((ObjectNode) twin.path(0)).putArray("servers").add("bravo");
        awaitThat(() -> assertHolds(get("/api/v1/vms/twin/backups"), twin));
        for (var vm : List.of("web", "twin", "vault")) {
            awaitThat(() ->
                    assertThat(filesOf(vm, get("/api/v1/disks")))
                            .isNotEmpty()
                            .isEqualTo(filesOf(vm, STORED.json("files.json"))));
        }
    }

    @Test
    @Order(Order.DEFAULT + 3)
    void theImportedVmUnsealsItsTpmSecret() {
        var tpm =
                new GuestTpm(
                        new Guest(get("/api/v1/vms/vault").path("address").asText()),
                        List.of("recorded"));

        awaitThat(() ->
                onGuestNetwork(() -> {
                    tpm.assertUnsealed();
                    return true;
                }));
    }

    @Test
    @Order(Order.DEFAULT + 4)
    void itsSnapshotsAndItsLastIncrementHaveAllTheirData() throws IOException {
        revert("twin", "good");
        revert("web", "before-update");
        awaitLines("twin", STORED.checksum("twin/good"));
        awaitLines("web", STORED.checksum("web/before-update"));

        var increment = STORED.json("backups-web.json").path(0);
        assertThat(increment.hasNonNull("parent")).isTrue();
        revert("web", increment.path("name").asText());
        awaitLines("web", STORED.checksum("web"));
    }

    private static void revert(String vm, String backup) throws IOException {
        Script.run(
                "../../belay",
                "vm",
                "revert",
                vm,
                backup,
                "--yes",
                "--api=" + LAB.lab().api("witness"));
    }
}
