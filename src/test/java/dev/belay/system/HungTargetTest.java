package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Freezes the file system of one of two backup targets. */
@Tag("backup")
class HungTargetTest {
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void hungTargetDelaysOnlyItsOwnJob(boolean hangsDuringCopy, @TempDir Path directory)
            throws IOException {
        var hung = directory.resolve("hung");
        var healthy = Files.createDirectory(directory.resolve("healthy"));
        try (var storage = FreezableDirectory.create(hung);
                var lab =
                        Lab.up(
                                LabOptions.of("hungtarget", 2, 1)
                                        .withSettings("belay.storage.backup-target-timeout = 15s")
                                        .withStartupTimeout(ClusterDriver.TIMEOUT)
                                        .boundToThisProcess())) {
            var cluster = new ClusterDriver(lab);
            var _ = ChecksummedVm.create(cluster, "web", "{}");
            cluster.belay("backup target set hung " + hung);
            cluster.belay("backup target set healthy " + healthy);
            if (hangsDuringCopy) {
                RawApi.call(lab, "PUT", "/api/v1/backup-jobs/first", "{\"target\": \"hung\"}");
                await().atMost(ClusterDriver.TIMEOUT)
                        .pollInterval(Duration.ofMillis(2))
                        .until(() ->
                                BackupDirectory.listIn(hung).stream()
                                        .anyMatch(backup ->
                                                Files.exists(backup.path().resolve("data.qcow2"))));
            }
            try (var _ = storage.freeze()) {
                cluster.belay("backup job set first --target hung --all");
                await().atMost(ClusterDriver.TIMEOUT)
                        .untilAsserted(() ->
                                assertThat(cluster.overview())
                                        .contains("job first has not backed up web"));

                cluster.belay("backup job set second --target healthy --all");

                awaitSaved(lab, "/1/vms/0");
                cluster.belay("vm snapshot web before");
            }
            await().atMost(ClusterDriver.TIMEOUT)
                    .until(() ->
                            BackupDirectory.listIn(hung).stream()
                                    .noneMatch(BackupDirectory::isUnfinished));
            cluster.belay("backup job run first");
            awaitSaved(lab, "/0/vms/0");
        }
    }

    private static void awaitSaved(Lab lab, String result) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var jobs = lab.get("/api/v1/backup-jobs").orElseThrow();
                    assertThat(jobs.at(result).hasNonNull("saved")).as("%s", jobs).isTrue();
                });
    }
}
