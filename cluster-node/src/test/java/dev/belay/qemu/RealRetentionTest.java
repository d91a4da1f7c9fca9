package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.awaitResult;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.belay.backup.BackupWriter;
import dev.belay.backup.TestBackups;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/**
 * Checks that a backup job counts as running until it has pruned the old backups. Otherwise, the VM
 * could be reverted to a backup that is about to be deleted.
 */
@Tag("backup")
@Timeout(300)
class RealRetentionTest {
    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);

    /** Blocks the pruning thread when it logs the removal of a backup. */
    private static final class BlockingAppender extends AppenderBase<ILoggingEvent> {
        final CompletableFuture<Void> removalLogged = new CompletableFuture<>();
        final CompletableFuture<Void> mayProceed = new CompletableFuture<>();

        @Override
        protected void append(ILoggingEvent event) {
            if (event.getMessage().startsWith("Removed backup")) {
                removalLogged.complete(null);
                mayProceed.join();
            }
        }
    }

    @Test
    void canceledJobCountsAsRunningUntilPruningEnds(@TempDir Path dir) throws Exception {
        var backupContext = TestBackups.context("a", "1", "daily");
        new TestBackups(dir).saveAndPrune("web-1", backupContext, 1);
        var log = (Logger) LoggerFactory.getLogger(BackupWriter.class);
        var blockingAppender = new BlockingAppender();
        blockingAppender.start();
        log.setLevel(Level.INFO);
        log.addAppender(blockingAppender);
        try (var lab = new QemuLab(0)) {
            var replicaId = lab.replicaId("web", 1);
            var inspector = lab.hypervisor().inspector();
            awaitResult(
                    lab.hypervisor()
                            .replicas()
                            .start(replicaId, lab.spec("web", 1, List.of(DISK)), DiskHistory.NONE));
            var parameters =
                    new BackupParameters(
                            dir.resolve("web-2").toString(), TestBackups.SPEC, 1, Set.of());
            var job =
                    awaitResult(
                            inspector.backUp(
                                    new BackupJob(
                                            parameters,
                                            new BackupJob.DisksInUse(replicaId),
                                            Optional.of(backupContext))));

            blockingAppender.removalLogged.get();
            assertThat(inspector.hasRunningDiskJob(replicaId.vm())).as("while pruning").isTrue();
            job.close();
            assertThat(inspector.hasRunningDiskJob(replicaId.vm())).as("after canceling").isTrue();

            blockingAppender.mayProceed.complete(null);
            while (inspector.hasRunningDiskJob(replicaId.vm())) {
                Thread.sleep(10);
            }
            assertThat(new TestBackups(dir).backupNames()).containsExactly("web-2");
        } finally {
            blockingAppender.mayProceed.complete(null);
            log.detachAppender(blockingAppender);
            log.setLevel(null);
        }
    }
}
