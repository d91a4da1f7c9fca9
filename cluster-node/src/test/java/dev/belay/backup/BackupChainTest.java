package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.CalendarRetention;
import dev.belay.replica.RemovalGuard;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupChainTest {
    @TempDir private Path backupRoot;

    private BackupDirectory backupDirectory(int number) {
        return new BackupDirectory(backupRoot.resolve("web-" + number));
    }

    /**
     * Creates a backup, and returns a warning if its parent is damaged.
     *
     * @param keepCount the number of backups to keep, or 0 to keep all
     */
    private Optional<String> createBackup(int number, int keepCount) throws IOException {
        var writer =
                new TestBackups(backupRoot)
                        .begin(
                                "web-" + number,
                                TestBackups.context("a", "web1", "manual"),
                                keepCount);
        var warning = writer.chooseParent().or(() -> writer.verifyParent(_ -> {}));
        writer.complete(512, _ -> {});
        writer.prune(RemovalGuard.NONE, _ -> {});
        return warning;
    }

    @Test
    void neitherRetentionNorRemovalBreaksAChain() throws IOException {
        var random = new Random(50);
        for (int number = 0; number < 60; number++) {
            assertThat(createBackup(number, 4)).isEmpty();
            var backups = BackupDirectory.listIn(backupRoot);
            if (number > 20 && random.nextInt(3) == 0) {
                BackupChain.remove(backups.get(random.nextInt(backups.size())), RemovalGuard.NONE);
            }
            assertThat(BackupDirectory.listIn(backupRoot))
                    .allSatisfy(backup ->
                            assertThat(BackupVerification.verify(backup, _ -> {}).problems())
                                    .isEmpty());
            if (number >= 3 && number <= 20) {
                assertThat(backups).hasSizeBetween(4, 7);
                assertThat(backupDirectory(number).parentBackup().isPresent())
                        .isEqualTo(number % 4 != 0);
            }
        }
    }

    @Test
    void keepsFilesOfRemovedParentUntilLastChildIsRemoved() throws IOException {
        createBackup(1, 0);
        createBackup(2, 0);

        BackupChain.remove(backupDirectory(1), RemovalGuard.NONE);
        assertThat(backupDirectory(1).path()).exists();
        BackupChain.remove(backupDirectory(2), RemovalGuard.NONE);
        assertThat(backupRoot).isEmptyDirectory();
    }

    @Test
    void reportsDamagedAncestorAndStartsNewChain() throws IOException {
        createBackup(1, 0);
        createBackup(2, 0);
        var image = backupDirectory(1).path().resolve("root.qcow2");
        var bytes = Files.readAllBytes(image);
        bytes[500] = 1;
        Files.write(image, bytes);

        assertThat(
                        BackupVerification.verifyImage(
                                backupDirectory(2).path().resolve("root.qcow2"), _ -> {}))
                .get()
                .asString()
                .contains("web-1");
        assertThat(createBackup(3, 0)).get().asString().contains("web-1", "full backup");
        assertThat(backupDirectory(3).parentBackup()).isEmpty();
    }

    @Test
    void verificationOutputShowsWaitReasonBeforeResult() throws IOException {
        createBackup(1, 0);
        Files.writeString(
                backupDirectory(1).path().resolve("root.qcow2"), "x", StandardOpenOption.APPEND);
        var store =
                new LocalBackupStore((_, waitListener, work) -> {
                    waitListener.accept("disk copies");
                    work.run();
                });

        var output = new ByteArrayOutputStream();
        try (var job =
                store.verify(backupDirectory(1).path().toString()).toCompletableFuture().join()) {
            for (var line = job.read(); line.length > 0; line = job.read()) {
                output.write(line);
            }
        }

        assertThat(output.toByteArray())
                .asString()
                .containsSubsequence("disk copies", "web-1 is damaged");
    }

    @Test
    void keepsParentOfBackupWithUnreadableManifest() throws IOException {
        createBackup(1, 0);
        createBackup(2, 0);
        Files.writeString(
                backupDirectory(2).path().resolve("root.qcow2"),
                "../web-1/root.qcow2",
                StandardOpenOption.APPEND);
        Files.writeString(backupDirectory(2).path().resolve(BackupDirectory.MANIFEST_FILE), "{");

        createBackup(3, 1);
        createBackup(4, 1);
        BackupChain.remove(backupDirectory(1), RemovalGuard.NONE);

        assertThat(backupDirectory(1).path()).exists();
        assertThat(backupDirectory(3).path()).doesNotExist();
        assertThatThrownBy(() ->
                        new LocalBackupStore()
                                .remove(backupDirectory(2).path().toString())
                                .toCompletableFuture()
                                .join())
                .hasMessageContaining("Nothing was removed");
    }

    @Test
    void doesNotPruneChainWhileItIsInUse() throws IOException {
        createBackup(1, 0);
        createBackup(2, 0);
        var writer =
                new TestBackups(backupRoot)
                        .begin("web-3", TestBackups.context("a", "web1", "manual"), 1);
        writer.complete(512, _ -> {});

        var pruneResult =
                writer.prune(
                        (_, removal) -> removal.run(Set.of(backupDirectory(2).path().toString())),
                        _ -> {});

        assertThat(pruneResult.warnings())
                .singleElement()
                .asString()
                .contains("web-2", "still needs");
        assertThat(BackupDirectory.listIn(backupRoot)).hasSize(3);
        assertThat(writer.prune(RemovalGuard.NONE, _ -> {}).removed())
                .containsExactly("web-1", "web-2");
    }

    @Test
    void jobPrunesHourlyBackupsButKeepsDailyOnes() throws IOException {
        var options = BackupOptions.ofJob("all", new CalendarRetention(3, 0, 0, "UTC"));
        var context = new BackupContext("a", "web1", options, List.of(), List.of(), List.of());
        var backups = new TestBackups(backupRoot);
        var times = List.of("01T01", "01T02", "02T01", "02T02", "03T01", "03T02");
        for (int number = 0; number < times.size(); number++) {
            backups.saveAndPrune("web-" + number, context, 0);
            var manifest = backupDirectory(number).path().resolve(BackupDirectory.MANIFEST_FILE);
            Files.writeString(
                    manifest,
                    Files.readString(manifest)
                            .replaceFirst(
                                    "\\d{4}-\\d\\d-\\d\\dT\\d\\d", "2020-01-" + times.get(number)));
        }

        backups.saveAndPrune("web-6", context, 1);

        assertThat(backups.backupNames()).containsExactly("web-2", "web-4", "web-6");
    }
}
