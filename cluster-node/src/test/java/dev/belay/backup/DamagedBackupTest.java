package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.job.ProgressLine;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.ListedBackup;
import dev.belay.model.VerificationRequest;
import dev.belay.model.VmName;
import dev.belay.os.TimeMark;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that retention keeps the last intact backup (safety rule 49). */
class DamagedBackupTest {
    private static final BackupContext INCREMENTAL = TestBackups.context("a", "1", "manual");
    private static final BackupContext FULL =
            new BackupContext(
                    "a",
                    "1",
                    new BackupOptions("manual", false, true, Optional.empty()),
                    List.of(),
                    List.of(),
                    List.of());
    private static final Optional<String> DOUBT = Optional.of("the copies differ");

    private final Path target;
    private final TestBackups backups;

    /** How much the last pruning has read. */
    private final AtomicLong verifiedBytes = new AtomicLong();

    DamagedBackupTest(@TempDir Path target) {
        this.target = target;
        backups = new TestBackups(target);
    }

    private BackupWriter write(int number, BackupContext context, int keepCount)
            throws IOException {
        var writer = backups.begin("web-" + number, context, keepCount);
        var _ = writer.chooseParent();
        writer.complete(512, _ -> {});
        return writer;
    }

    private BackupSeries.PruneResult save(int number, BackupContext context, int keepCount)
            throws IOException {
        verifiedBytes.set(0);
        return write(number, context, keepCount)
                .prune(RemovalGuard.NONE, progress -> verifiedBytes.set(progress.doneBytes()));
    }

    private BackupDirectory backup(int number) {
        return new BackupDirectory(target.resolve("web-" + number));
    }

    private Path image(int number) {
        return backup(number).path().resolve("root.qcow2");
    }

    private List<ListedBackup> list() {
        return new LocalBackupStore()
                .list(new VmName("web"), List.of("1"), List.of(target.toString()))
                .toCompletableFuture()
                .join();
    }

    private List<String> listedAsDamaged() {
        return list().stream()
                .filter(backup -> backup.problem().isPresent())
                .map(ListedBackup::name)
                .toList();
    }

    @Test
    void unnoticedDamageDoesNotCostLastIntactBackup() throws IOException {
        save(1, FULL, 2);
        save(2, FULL, 2);
        TestBackups.corrupt(image(2));

        var result = save(3, INCREMENTAL, 2);

        assertThat(result.removed()).isEmpty();
        assertThat(result.warnings())
                .singleElement()
                .asString()
                .contains("web-2 is damaged", "back up again");
        assertThat(listedAsDamaged()).containsExactlyInAnyOrder("web-2", "web-3");
        assertThat(save(4, INCREMENTAL, 2).removed()).isEmpty();
        assertThat(backup(4).parentBackup()).isEmpty();
        assertThat(save(5, INCREMENTAL, 2).removed()).containsExactly("web-1");
    }

    @Test
    void failedVerificationIsRememberedUntilOnePasses() throws IOException {
        save(1, FULL, 0);
        TestBackups.corrupt(image(1));
        assertThat(listedAsDamaged()).isEmpty();

        assertThat(BackupVerification.verifyImage(image(1), _ -> {})).isPresent();

        assertThat(listedAsDamaged()).containsExactly("web-1");
        assertThat(backups.begin("web-2", INCREMENTAL, 0).chooseParent())
                .get()
                .asString()
                .contains("web-1 is damaged", "full backup");

        TestBackups.corrupt(image(1));
        assertThat(BackupVerification.verify(backup(1), _ -> {}).problems()).isEmpty();
        assertThat(listedAsDamaged()).isEmpty();
    }

    @Test
    void chainIsReadOnlyWhenItReplacesAnother() throws IOException {
        var readingBackups = new ArrayList<Integer>();
        for (int number = 1; number <= 12; number++) {
            save(number, INCREMENTAL, 4);
            if (verifiedBytes.get() > 0) {
                readingBackups.add(number);
            }
        }
        assertThat(readingBackups).containsExactly(8, 12);
    }

    @Test
    void filesThatExpiredBackupSharesAreNotRead() throws IOException {
        save(1, FULL, 0);
        save(2, INCREMENTAL, 0);
        var sibling = write(3, INCREMENTAL, 1);
        TestBackups.editManifest(backup(3).path(), manifest -> manifest.put("parent", "web-1"));

        var result =
                sibling.prune(
                        RemovalGuard.NONE, progress -> verifiedBytes.set(progress.doneBytes()));

        assertThat(result.removed()).containsExactly("web-2");
        assertThat(verifiedBytes).hasValue(0);
    }

    @Test
    void backupThatCannotBeRemovedCausesNoReading() throws IOException {
        save(1, FULL, 2);
        save(2, FULL, 2);
        Files.writeString(backup(1).path().resolve("notes.txt"), "mine");

        assertThat(save(3, INCREMENTAL, 2).removed()).isEmpty();
        assertThat(verifiedBytes).hasValue(0);
    }

    @Test
    void dailyBackupsOfStoppedVmCauseNoReading() throws IOException {
        var daily = TestBackups.context("a", "1", "daily");
        for (int number = 1; number <= 5; number++) {
            var writer = backups.begin("web-" + number, daily, 3);
            if (number > 2) {
                var _ = writer.chooseParent();
                writer.markUnchanged();
            } else {
                Files.writeString(
                        writer.imagePath("root"), "data " + number, StandardOpenOption.APPEND);
            }
            assertThat(
                            writer.verifyParentForPruning(
                                    progress -> verifiedBytes.set(progress.doneBytes())))
                    .isEmpty();
            writer.complete(512, _ -> {});
            var _ =
                    writer.prune(
                            RemovalGuard.NONE, progress -> verifiedBytes.set(progress.doneBytes()));
        }
        assertThat(backups.backupNames()).containsExactly("web-1", "web-2", "web-5");
        assertThat(verifiedBytes).hasValue(0);
    }

    @Test
    void canceledVerificationRemovesAndMarksNothing() throws IOException {
        save(1, FULL, 2);
        save(2, FULL, 2);

        var result =
                write(3, INCREMENTAL, 2)
                        .prune(
                                RemovalGuard.NONE,
                                _ -> {
                                    throw new CancellationException();
                                });

        assertThat(result.warnings()).singleElement().asString().contains("canceled");
        assertThat(backups.backupNames()).hasSize(3);
        assertThat(listedAsDamaged()).isEmpty();
    }

    @Test
    void lastTrustedBackupStaysInAdditionToDoubtfulOnes() throws IOException {
        save(1, FULL, 0);
        save(2, FULL, 0);
        save(3, INCREMENTAL, 0);
        for (int number = 4; number <= 6; number++) {
            save(number, FULL.withSourceDoubt(DOUBT), 1);
        }
        assertThat(backups.backupNames()).containsExactly("web-2", "web-3", "web-6");
        assertThat(list())
                .filteredOn(backup -> backup.sourceDoubt().equals(DOUBT))
                .map(ListedBackup::name)
                .containsExactly("web-6");

        save(7, INCREMENTAL, 0);
        assertThat(backup(7).parentBackup()).isEmpty();
    }

    @Test
    void doubtfulBackupDoesNotReplaceTrustedOne() throws IOException {
        save(1, FULL, 0);
        save(2, FULL, 0);
        TestBackups.corrupt(image(2));

        save(3, FULL.withSourceDoubt(DOUBT), 1);
        save(4, FULL.withSourceDoubt(DOUBT), 1);

        assertThat(backups.backupNames()).containsExactly("web-1", "web-2", "web-4");
    }

    @Test
    void scheduledVerificationReadsOnlyWhatIsDueAndIsThrottled() throws IOException {
        var large = backups.begin("web-1", FULL, 0);
        Files.write(
                large.imagePath("root"),
                new byte[(int) (ScheduledVerification.BYTES_PER_SECOND / 4)],
                StandardOpenOption.APPEND);
        large.complete(512, _ -> {});
        save(2, FULL, 0);
        save(3, TestBackups.context("a", "1", "other"), 0);
        TestBackups.corrupt(image(2));
        TestBackups.corrupt(image(3));

        assertThat(verifyAfter(29)).isZero();
        var startedAt = TimeMark.now();
        assertThat(verifyAfter(31)).isPositive();
        assertThat(startedAt.elapsed()).isGreaterThanOrEqualTo(Duration.ofMillis(250));
        assertThat(listedAsDamaged()).containsExactly("web-2");
        assertThat(verifyAfter(60)).isZero();
        assertThat(verifyAfter(62)).isPositive();
    }

    @Test
    void scheduledVerificationNamesDirectoryOnlyIfItHasBackups() throws IOException {
        for (var directory : List.of(target, target.resolve("missing"))) {
            var result = verifyDue(directory);
            assertThat(result.done()).isTrue();
            assertThat(result.backupDirectory()).isEmpty();
        }
        save(1, FULL, 0);
        assertThat(verifyDue(target).backupDirectory()).isEqualTo(target.toString());
    }

    @Test
    void scheduledVerificationStillReadsImagesOfBackupWithDamagedSettings() throws IOException {
        save(1, FULL, 0);
        save(2, INCREMENTAL, 0);
        Files.writeString(backup(1).path().resolve(BackupDirectory.SPEC_FILE), "{}");
        TestBackups.corrupt(image(1));

        assertThat(verifyAfter(31)).isPositive();

        assertThat(listedAsDamaged()).containsExactlyInAnyOrder("web-1", "web-2");
    }

    @Test
    void scheduledVerificationFailsIfManifestIsDamaged() throws IOException {
        save(1, FULL, 0);
        save(2, FULL, 0);
        Files.writeString(backup(2).path().resolve(BackupDirectory.MANIFEST_FILE), "{");

        assertThat(verifyDue(target).error()).get().asString().contains("web-2/backup.json");
    }

    /** Returns the last line that a server sends to the job. */
    private static ProgressLine verifyDue(Path directory) throws IOException {
        var request =
                new VerificationRequest(
                        "a", new VmName("web"), "manual", directory.toString(), 30, List.of());
        var lastLine = "";
        try (var job = new LocalBackupStore().verifyDue(request).toCompletableFuture().join()) {
            for (var line = job.read(); line.length > 0; line = job.read()) {
                lastLine = new String(line, StandardCharsets.UTF_8);
            }
        }
        return ProgressLine.parse(lastLine);
    }

    /** Returns the number of bytes read. */
    private long verifyAfter(int days) throws IOException {
        verifiedBytes.set(0);
        var request =
                new VerificationRequest(
                        "a", new VmName("web"), "manual", target.toString(), 30, List.of());
        assertThat(
                        ScheduledVerification.of(request)
                                .verify(
                                        Instant.now().plus(Duration.ofDays(days)),
                                        progress -> verifiedBytes.set(progress.doneBytes())))
                .isEmpty();
        return verifiedBytes.get();
    }
}
