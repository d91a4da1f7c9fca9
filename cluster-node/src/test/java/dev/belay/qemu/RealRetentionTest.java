package dev.belay.qemu;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.TestBackups;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.qemu.backup.Backup;
import dev.belay.qemu.backup.OfflineSource;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A revert must not be accepted while retention could still remove its source. */
@Tag("backup")
@Timeout(300)
class RealRetentionTest {
    @Test
    void aBackupIsActiveAfterReleasingTheDisksUntilItsLastLine(@TempDir Path dir) throws Exception {
        try (var lab = new QemuLab(0)) {
            var disk = Files.write(dir.resolve("root.raw"), new byte[1 << 20]);
            var released = new CompletableFuture<Void>();
            var proceed = new CompletableFuture<Void>();
            var source =
                    new OfflineSource(
                            Map.of("root", disk),
                            () -> {
                                released.complete(null);
                                proceed.join();
                            });
            var job =
                    new BackupJob(
                            new BackupOrder(
                                    dir.resolve("web-1").toString(), TestBackups.SPEC, 1, Set.of()),
                            new BackupJob.InUse(lab.right("web", 1)),
                            Optional.of(TestBackups.history("a", "1", "daily")));
            var backup = Backup.begin(lab.settings, job, () -> source, () -> {});

            released.get();
            assertThat(backup.isActive()).isTrue();

            proceed.complete(null);
            var line = "";
            while (!line.contains("\"done\":true")) {
                line = new String(backup.read(), UTF_8);
                assertThat(line).isNotEmpty().doesNotContain("error");
            }
            assertThat(backup.isActive()).isFalse();
        }
    }
}
