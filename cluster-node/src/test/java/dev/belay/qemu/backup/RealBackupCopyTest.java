package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupWriter;
import dev.belay.backup.TestBackups;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.job.ProgressStream;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.replica.RemovalGuard;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writes backups of sparse files with the real qemu-img. */
@Tag("backup")
@Timeout(120)
class RealBackupCopyTest {
    private static final long MIB = 1 << 20;

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private final Random random = new Random(1);
    private final Map<Long, byte[]> blocks = new HashMap<>();
    private int backupCount;

    private void putRandomBlock(long offset, int length) {
        var block = new byte[length];
        random.nextBytes(block);
        blocks.put(offset, block);
    }

    /**
     * Writes {@code blocks} to a new disk, backs up that disk, and asserts that the backup has the
     * same content.
     */
    private BackupDirectory backUpAndVerify(long size) throws IOException {
        var settings = QemuLab.settings(dir, "copy", "BELAY_QEMU");
        var disk = dir.resolve("root.raw");
        Files.deleteIfExists(disk);
        try (var file = new RandomAccessFile(disk.toFile(), "rw")) {
            for (var block : blocks.entrySet()) {
                file.seek(block.getKey());
                file.write(block.getValue());
            }
            file.setLength(size);
        }
        var target = Files.createDirectories(dir.resolve("bäck, up: s"));
        var parameters =
                new BackupParameters(
                        target.resolve("web-" + backupCount++).toString(),
                        TestBackups.SPEC,
                        0,
                        Set.of());
        var writer = new BackupWriter("web", parameters, TestBackups.context("a", "1", "manual"));
        writer.assignSequenceNumber();
        new BackupDiskCopier(settings, writer, new ProgressStream(), () -> {})
                .run(
                        List.of(
                                new SourceDisk(
                                        TestBackups.DISK,
                                        RawDisk.ofFile(disk),
                                        Optional.empty(),
                                        Optional.empty())));
        writer.complete(0, _ -> {});
        var comparison =
                Tool.of(
                                List.of(
                                        settings.qemuImg().toString(),
                                        "compare",
                                        "-f",
                                        "raw",
                                        disk.toString(),
                                        writer.finalPath() + "/root.qcow2"))
                        .run();
        assertThat(comparison.output()).isEqualTo("Images are identical.\n");
        assertThat(writer.finalPath().toFile().list())
                .containsOnly("root.qcow2", "vm.json", "backup.json");
        return new BackupDirectory(writer.finalPath());
    }

    @Test
    void incrementalBackupMatchesDiskAfterWriteDiscardAndResize() throws IOException {
        for (int round = 0; round < 10; round++) {
            blocks.keySet().removeIf(_ -> random.nextInt(3) == 0);
            long size = 512L * random.nextInt(1, 100_000);
            putRandomBlock(0, 512);
            putRandomBlock(size - 512, 512);
            putRandomBlock(random.nextLong(size), random.nextInt(1, 3_000_000));
            assertThat(backUpAndVerify(size).manifest().orElseThrow().parent().isPresent())
                    .isEqualTo(round > 0);
        }
    }

    /** The test would time out if the backup read the holes of this 600 GiB sparse file. */
    @Test
    void incrementalBackupSkipsHoles() throws IOException {
        long size = 600L << 30;
        putRandomBlock(5 * MIB, 4096);
        backUpAndVerify(size);
        assertThat(backUpAndVerify(size).manifest().orElseThrow().unchanged()).isTrue();
        putRandomBlock(size - MIB, 4096);
        assertThat(backUpAndVerify(size).manifest().orElseThrow().unchanged()).isFalse();
    }

    @Test
    void backupWaitsInQueueAndThenReportsProgress() throws IOException {
        var queue = new BulkQueue();
        var occupiedSlots =
                Stream.generate(() ->
                                queue.acquire(BulkQueue.Urgency.RESYNC, 0, "resyncs", _ -> {}))
                        .limit(2)
                        .toList();
        var disk = Files.writeString(dir.resolve("root.raw"), "x".repeat(8192));
        var job =
                new BackupJob(
                        new BackupParameters(
                                dir.resolve("web-1").toString(), TestBackups.SPEC, 0, Set.of()),
                        new BackupJob.OfflineDisks(
                                new ServerName("alpha"),
                                VmSpec.of(new VmName("web"), 64),
                                DiskHistory.HAS_RUN),
                        Optional.of(TestBackups.context("a", "1", "manual")));
        var source = new OfflineSource(Map.of(TestBackups.DISK, disk), 0, () -> {});
        try (var progress =
                Backup.start(
                                QemuLab.settings(dir, "copy", "BELAY_QEMU"),
                                job,
                                () -> source,
                                queue,
                                RemovalGuard.NONE,
                                () -> {})
                        .progressChannel()) {
            assertThat(progress.read()).asString().contains("waitingFor", "resyncs");
            occupiedSlots.forEach(BulkQueue.Slot::close);
            var output = new ByteArrayOutputStream();
            for (var line = progress.read(); line.length > 0; line = progress.read()) {
                output.write(line);
            }
            assertThat(output.toByteArray()).asString().contains("\"bytes\":8192", "\"done\":true");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 600_000})
    void fallsBackToFullBackupWhenPreviousBackupIsDamaged(int damagedOffset) throws IOException {
        putRandomBlock(0, 1_000_000);
        try (var image =
                new RandomAccessFile(backUpAndVerify(8 * MIB).path() + "/root.qcow2", "rw")) {
            image.seek(damagedOffset);
            image.writeLong(1);
        }
        var manifest = backUpAndVerify(8 * MIB).manifest().orElseThrow();
        assertThat(manifest.parent()).isEmpty();
        assertThat(manifest.unchanged()).isFalse();
    }
}
