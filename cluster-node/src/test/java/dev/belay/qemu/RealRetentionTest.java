package dev.belay.qemu;

import static dev.belay.qemu.QemuLab.get;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.AppenderBase;
import dev.belay.backup.BackupWriter;
import dev.belay.backup.TestBackups;
import dev.belay.decision.Past;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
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

/** A revert must not be accepted while retention could still remove its source. */
@Tag("backup")
@Timeout(300)
class RealRetentionTest {
    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);

    /** Holds retention at the point where it logs a removal. */
    private static final class HeldRetention extends AppenderBase<ILoggingEvent> {
        final CompletableFuture<Void> reached = new CompletableFuture<>();
        final CompletableFuture<Void> proceed = new CompletableFuture<>();

        @Override
        protected void append(ILoggingEvent event) {
            if (event.getMessage().startsWith("Removed backup")) {
                reached.complete(null);
                proceed.join();
            }
        }
    }

    @Test
    void aVmIsBusyUntilRetentionEndsEvenIfTheBackupIsCanceled(@TempDir Path dir) throws Exception {
        var history = TestBackups.history("a", "1", "daily");
        new TestBackups(dir).save("web-1", history, 1);
        var log = (Logger) LoggerFactory.getLogger(BackupWriter.class);
        var retention = new HeldRetention();
        retention.start();
        log.setLevel(Level.INFO);
        log.addAppender(retention);
        try (var lab = new QemuLab(0)) {
            var right = lab.right("web", 1);
            var server = lab.hypervisor().look();
            get(
                    lab.hypervisor()
                            .replicas()
                            .start(right, lab.spec("web", 1, List.of(DISK)), Past.NONE));
            var order =
                    new BackupOrder(dir.resolve("web-2").toString(), TestBackups.SPEC, 1, Set.of());
            var backup =
                    get(
                            server.backUp(
                                    new BackupJob(
                                            order,
                                            new BackupJob.InUse(right),
                                            Optional.of(history))));

            retention.reached.get();
            assertThat(server.isSaving(right.vm())).as("during retention").isTrue();
            backup.close();
            assertThat(server.isSaving(right.vm())).as("after canceling").isTrue();

            retention.proceed.complete(null);
            while (server.isSaving(right.vm())) {
                Thread.sleep(10);
            }
            assertThat(new TestBackups(dir).names()).containsExactly("web-2");
        } finally {
            retention.proceed.complete(null);
            log.detachAppender(retention);
            log.setLevel(null);
        }
    }
}
