package dev.belay.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.os.Directories;
import dev.belay.os.DurableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs a backup job with an off-site copy on a real S3 server, and restores from the bucket into
 * another cluster.
 */
@Tag("backup")
class BackupJobTest {
    private final Path directory;
    private final Path credentials;
    private final Path share;
    private final Path target;

    BackupJobTest(@TempDir Path directory) {
        this.directory = directory;
        credentials = directory.resolve("offsite.env");
        share = directory.resolve("share");
        target = share.resolve("nas");
    }

    /** A lab's nodes see only what was mounted before they started. */
    @BeforeEach
    void mountShare() throws IOException {
        Files.createDirectory(share);
        Script.run("mount", "-t", "tmpfs", "-o", "size=256m", "belay-test", share.toString());
    }

    @AfterEach
    void unmountShare() throws IOException {
        Script.run("umount", "--lazy", share.toString());
    }

    private Closeable fillShare(long bytesLeft) throws IOException {
        var filler = share.resolve("filler");
        long size = Files.getFileStore(share).getUsableSpace() - bytesLeft;
        Script.run("fallocate", "-l", Long.toString(size), filler.toString());
        return () -> Files.delete(filler);
    }

    @Test
    void emptyClusterRestoresFromBucketAndPassword() throws IOException {
        var fetched = Files.createDirectory(directory.resolve("fetched"));
        String checksum;
        try (var lab = startLab("jobs");
                var s3 = new S3Server(directory.resolve("s3"), hostAddress(lab))) {
            var cluster = new ClusterDriver(lab);
            var offsite =
                    " --repository %s --credentials %s"
                            .formatted(s3.awaitRepository(), credentials);
            checksum = runJob(cluster, offsite);
            checkFailedFetches(offsite);
            Directories.delete(target);
            fetch(fetched, offsite);

            s3.kill();
            assertThatThrownBy(() -> cluster.belay("backup offsite list" + offsite))
                    .hasMessageContaining("Cannot open s3:");
        }
        try (var lab = startLab("empty")) {
            var cluster = new ClusterDriver(lab);
            cluster.belay(
                    "vm restore %s --wait"
                            .formatted(BackupDirectory.listIn(fetched).getLast().path()));
            assertThat(
                            ChecksummedVm.checksumOf(
                                    lab.disksDirectory(cluster.serverOf("web"))
                                            .resolve("legs/web/data.raw")))
                    .isEqualTo(checksum);
        }
    }

    /** The nodes have their own loopback, so they reach this machine on the lab's bridge. */
    private static String hostAddress(Lab lab) {
        return lab.apiUri("alpha").getHost().replaceFirst("\\d+$", "1");
    }

    private static Lab startLab(String name) {
        return Lab.up(
                LabOptions.of(name, 2, 1)
                        .withStartupTimeout(ClusterDriver.TIMEOUT)
                        .boundToThisProcess());
    }

    /** Returns the checksum of the disk in the last backup. */
    private String runJob(ClusterDriver cluster, String offsite) throws IOException {
        setPassword("right");
        cluster.belay("backup offsite init" + offsite);
        cluster.belay("backup target set nas " + Files.createDirectory(target) + offsite);
        cluster.belay("backup job set hourly --target nas --tag prod --every hour --keep-last 1");
        var web = ChecksummedVm.create(cluster, "web", "{'tags': ['prod']}");
        var _ = ChecksummedVm.create(cluster, "untagged", "{}");
        awaitCopied(cluster);
        assertThat(cluster.belay("backup missing")).contains("untagged").doesNotContain("web");

        web.writeAtRandom(new Random(79));
        var checksum = web.checksum();
        checkFullTarget(cluster);
        setPassword("wrong");
        cluster.belay("backup job run hourly");
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.overview())
                                .contains("has not copied web off site", "is wrong for s3:"));

        setPassword("right");
        cluster.belay("backup job run hourly");
        awaitCopied(cluster);
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> assertThat(cluster.overview()).doesNotContain("off site"));

        checkScheduledVerification(cluster);

        cluster.deleteVm("web");
        assertThat(cluster.belay("backup catalog nas")).contains("web (deleted)", "incremental");
        return checksum;
    }

    /** Backdates the full backup, so that its monthly verification is due. */
    private void checkScheduledVerification(ClusterDriver cluster) throws IOException {
        var fullBackup = BackupDirectory.listIn(target).getFirst().path();
        var longAgo = FileTime.from(Instant.now().minus(Duration.ofDays(40)));
        for (var name : List.of("data.qcow2", "vm.json", "backup.json")) {
            Files.setLastModifiedTime(fullBackup.resolve(name), longAgo);
        }
        var requestedAt = Instant.now();

        cluster.belay("backup job run hourly");

        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var result =
                            cluster.lab().get("/api/v1/backup-jobs").orElseThrow().at("/0/vms/0");
                    for (var step : List.of("saved", "verified")) {
                        assertThat(
                                        Instant.parse(
                                                result.path(step)
                                                        .path("began")
                                                        .asString(Instant.EPOCH.toString())))
                                .as("%s", result)
                                .isAfter(requestedAt);
                    }
                    assertThat(Files.getLastModifiedTime(fullBackup.resolve("backup.json")))
                            .isGreaterThan(longAgo);
                });
        awaitCopied(cluster);
    }

    /** The next backup must still include the changes that this one failed to save. */
    private void checkFullTarget(ClusterDriver cluster) throws IOException {
        var backups = BackupDirectory.listIn(target);
        try (var _ = fillShare(64 * 1024)) {
            cluster.belay("backup job run hourly");
            await().atMost(ClusterDriver.TIMEOUT)
                    .untilAsserted(() -> {
                        assertThat(cluster.overview())
                                .contains("has not backed up web")
                                .contains("Not enough free space in " + target);
                        assertThat(BackupDirectory.listIn(target)).isEqualTo(backups);
                    });
        }
    }

    private void checkFailedFetches(String offsite) throws IOException {
        var empty = Files.createDirectory(share.resolve("empty"));
        try (var _ = fillShare(0)) {
            assertThatThrownBy(() -> fetch(empty, offsite)).hasMessageContaining("no space left");
            assertThat(empty).isEmptyDirectory();
        }

        var fullBackup = BackupDirectory.listIn(target).getFirst();
        Files.write(fullBackup.path().resolve("data.qcow2"), new byte[4], StandardOpenOption.WRITE);
        assertThatThrownBy(() -> fetch(target, offsite))
                .hasMessageContaining("already has a damaged or different copy");
    }

    private static void fetch(Path into, String offsite) throws IOException {
        Script.run(("../../belay backup offsite fetch web --to " + into + offsite).split(" ", -1));
    }

    private void setPassword(String password) throws IOException {
        DurableFile.writeSecret(
                credentials, (S3Server.KEYS + "RESTIC_PASSWORD=" + password).getBytes(UTF_8));
    }

    private static void awaitCopied(ClusterDriver cluster) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var result =
                            cluster.lab().get("/api/v1/backup-jobs").orElseThrow().at("/0/vms/0");
                    assertThat(result.at("/copied/folder").stringValue(null))
                            .as("%s", result)
                            .isNotNull()
                            .isEqualTo(result.at("/saved/folder").stringValue(null));
                    assertThat(Instant.parse(result.path("next").asString())).isInTheFuture();
                    assertThat(result.at("/copied/remark").asString())
                            .doesNotContain("not removed");
                });
    }
}
