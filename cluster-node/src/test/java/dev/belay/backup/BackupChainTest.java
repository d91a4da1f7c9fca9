package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.replica.RemovalGuard;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupChainTest {
    @TempDir private Path target;

    private BackupDirectory backup(int number) {
        return new BackupDirectory(target.resolve("web-" + number));
    }

    private Optional<String> save(int number, int keepCount) throws IOException {
        var writer =
                new TestBackups(target)
                        .begin(
                                "web-" + number,
                                TestBackups.context("a", "web1", "manual"),
                                keepCount);
        writer.chooseParent();
        var warning = writer.verifyParent(_ -> {});
        writer.complete(512, _ -> {});
        writer.prune(RemovalGuard.NONE);
        return warning;
    }

    @Test
    void neitherRetentionNorRemovalBreaksAChain() throws IOException {
        var random = new Random(50);
        for (int number = 0; number < 60; number++) {
            assertThat(save(number, 4)).isEmpty();
            var backups = BackupDirectory.listIn(target);
            if (number > 20 && random.nextInt(3) == 0) {
                BackupChain.remove(backups.get(random.nextInt(backups.size())), RemovalGuard.NONE);
            }
            assertThat(BackupDirectory.listIn(target))
                    .allSatisfy(backup ->
                            assertThat(BackupVerification.of(backup, _ -> {}).problems())
                                    .isEmpty());
            if (number >= 3 && number <= 20) {
                assertThat(backups).hasSizeBetween(4, 7);
                assertThat(backup(number).parent().isPresent()).isEqualTo(number % 4 != 0);
            }
        }
    }

    @Test
    void deletesRemovedParentOnlyWhenItsLastChildIsRemoved() throws IOException {
        save(1, 0);
        save(2, 0);

        BackupChain.remove(backup(1), RemovalGuard.NONE);
        assertThat(backup(1).path()).exists();
        BackupChain.remove(backup(2), RemovalGuard.NONE);
        assertThat(target).isEmptyDirectory();
    }

    @Test
    void reportsDamagedAncestorAndStartsNewChain() throws IOException {
        save(1, 0);
        save(2, 0);
        var image = backup(1).path().resolve("root.qcow2");
        var bytes = Files.readAllBytes(image);
        bytes[500] = 1;
        Files.write(image, bytes);

        assertThat(BackupVerification.verifyImage(backup(2).path().resolve("root.qcow2"), _ -> {}))
                .get()
                .asString()
                .contains("web-1");
        assertThat(save(3, 0)).get().asString().contains("web-1", "full backup");
        assertThat(backup(3).parent()).isEmpty();
    }

    @Test
    void verificationOutputShowsWaitReasonBeforeResult() throws IOException {
        save(1, 0);
        Files.writeString(backup(1).path().resolve("root.qcow2"), "x", StandardOpenOption.APPEND);
        var store =
                new LocalBackupStore((_, waitListener, work) -> {
                    waitListener.accept("disk copies");
                    work.run();
                });

        var output = new ByteArrayOutputStream();
        try (var job = store.verify(backup(1).path().toString()).toCompletableFuture().join()) {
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
        save(1, 0);
        save(2, 0);
        Files.writeString(
                backup(2).path().resolve("root.qcow2"),
                "../web-1/root.qcow2",
                StandardOpenOption.APPEND);
        Files.writeString(backup(2).path().resolve(BackupDirectory.MANIFEST_FILE), "{");

        save(3, 1);
        save(4, 1);
        BackupChain.remove(backup(1), RemovalGuard.NONE);

        assertThat(backup(1).path()).exists();
        assertThat(backup(3).path()).doesNotExist();
        assertThatThrownBy(() ->
                        new LocalBackupStore()
                                .remove(backup(2).path().toString())
                                .toCompletableFuture()
                                .join())
                .hasMessageContaining("Nothing was removed");
    }

    @Test
    void doesNotPruneChainPinnedDuringBackup() throws IOException {
        save(1, 0);
        save(2, 0);
        var writer =
                new TestBackups(target)
                        .begin("web-3", TestBackups.context("a", "web1", "manual"), 1);
        writer.complete(512, _ -> {});

        var pruned = writer.prune((_, removal) -> removal.run(Set.of(backup(2).path().toString())));

        assertThat(pruned.warnings()).singleElement().asString().contains("web-2", "still needs");
        assertThat(BackupDirectory.listIn(target)).hasSize(3);
        assertThat(writer.prune(RemovalGuard.NONE).removed()).containsExactly("web-1", "web-2");
    }
}
