package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.job.ProgressJob;
import dev.belay.model.CalendarRetention;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.OffsiteRepository;
import dev.belay.os.DurableFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uploads to a local repository with the real restic. */
@Tag("backup")
@Timeout(120)
class RealOffsiteRetentionTest {
    private final Path target;
    private final OffsiteRepository repository;
    private final OffsiteUploader uploader = new OffsiteUploader();

    RealOffsiteRetentionTest(@TempDir Path directory) throws IOException {
        target = Files.createDirectory(directory.resolve("backups"));
        var credentials = directory.resolve("offsite.env");
        DurableFile.writeSecret(
                credentials,
                ("RESTIC_PASSWORD=test\nRESTIC_CACHE_DIR=" + directory.resolve("cache"))
                        .getBytes(StandardCharsets.UTF_8));
        repository =
                new OffsiteRepository(
                        directory.resolve("restic").toString(), credentials.toString());
    }

    private Path save(String name, Optional<String> doubt) throws IOException {
        new TestBackups(target)
                .saveAndPrune(
                        name, TestBackups.context("a", "1", "job:all").withSourceDoubt(doubt), 0);
        return target.resolve(name);
    }

    private void upload(Path backup) throws IOException {
        try (var job = new ProgressJob(() -> {})) {
            uploader.upload(
                    new OffsiteCopy(
                            backup.toString(),
                            repository,
                            1,
                            new CalendarRetention(0, 0, 0, "UTC"),
                            "1"),
                    job);
        }
    }

    @Test
    void neitherDamagedNorDoubtfulBackupReplacesTrustedCopy() throws IOException {
        var restic = new Restic(repository, () -> {});
        restic.create();
        upload(save("web-1", Optional.empty()));
        var damaged = save("web-2", Optional.empty());
        TestBackups.corrupt(damaged.resolve("root.qcow2"));

        assertThatThrownBy(() -> upload(damaged)).hasMessageContaining("web-2 is damaged");
        upload(save("web-3", Optional.of("the copies differ")));

        var snapshots = restic.snapshots();
        assertThat(snapshots)
                .map(Restic.Snapshot::chain)
                .containsExactly(List.of("web-1"), List.of("web-3"));
        assertThat(snapshots).map(Restic.Snapshot::isDoubtful).containsExactly(false, true);
    }

    /** An append-only repository keeps what restic saved of an upload that failed. */
    @Test
    void vaultKeepsCompleteCopyInsteadOfIncompleteOne() throws IOException {
        var restic = new Restic(repository, () -> {});
        restic.create();
        upload(save("web-1", Optional.empty()));
        var complete = restic.snapshots().getFirst();
        restic.run(
                "backup",
                "--host=" + complete.host(),
                "--tag=belay,lineage=1,sequence=2,bytes=" + complete.bytes().orElseThrow(),
                target.resolve("web-1/vm.json").toString());
        var incomplete = restic.snapshots().getLast();

        var expired =
                new Vault(restic, Path.of(repository.location()))
                        .findExpired(
                                new VaultRetention(
                                        Duration.ofDays(1), new CalendarRetention(0, 0, 0, "UTC")),
                                Instant.now().plus(Duration.ofDays(2)));

        assertThat(expired).map(VaultRetention.Copy::snapshot).containsExactly(incomplete);
        assertThat(CopySize.firstComplete(restic, List.of(incomplete, complete)))
                .contains(complete);
    }

    @Test
    void retentionCoversCopiesFromBeforeRestore() throws IOException {
        var restic = new Restic(repository, () -> {});
        restic.create();
        var backups = new TestBackups(target);
        backups.saveAndPrune("web-0", TestBackups.context("a", "unrelated", "job:all"), 0);
        upload(target.resolve("web-0"));
        upload(save("web-1", Optional.empty()));
        backups.saveAndPrune(
                "web-2",
                TestBackups.context("a", "2", "job:all").withEarlierVmIds(List.of("1")),
                0);

        upload(target.resolve("web-2"));

        assertThat(restic.snapshots())
                .map(Restic.Snapshot::backup)
                .containsExactly("web-0", "web-2");
    }

    @Test
    void uploadWaitsForTheLockOfAnotherProcess() throws Exception {
        var restic = new Restic(repository, () -> {});
        restic.create();
        upload(save("web-1", Optional.empty()));
        var backup = save("web-2", Optional.empty());
        var builder =
                new ProcessBuilder(
                        "restic", "-r", repository.location(), "--no-cache", "backup", "--stdin");
        builder.environment().put("RESTIC_PASSWORD", "test");
        var holder = builder.start();
        try (var executor = Executors.newSingleThreadExecutor()) {
            await().atMost(Duration.ofMinutes(1))
                    .until(() ->
                            Path.of(repository.location(), "locks").toFile().list().length > 0);
            var upload =
                    executor.submit(() -> {
                        upload(backup);
                        return null;
                    });
            await().atMost(Duration.ofMinutes(1)).until(() -> restic.snapshots().size() == 2);
            await().during(Duration.ofSeconds(5)).until(() -> !upload.isDone());
            holder.destroy();
            upload.get();
        } finally {
            holder.destroyForcibly();
        }

        assertThat(restic.snapshots()).map(Restic.Snapshot::backup).containsExactly("web-2");
    }
}
