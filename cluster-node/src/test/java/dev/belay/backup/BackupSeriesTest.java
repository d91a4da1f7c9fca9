package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.backup.BackupParameters;
import dev.belay.model.BackupContext;
import dev.belay.replica.RemovalGuard;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests which backups are pruned. The number passed to {@code saveAndPrune} and {@code begin} is
 * how many backups to keep; 0 keeps all. A context consists of a cluster ID, a VM ID and a series
 * name.
 */
class BackupSeriesTest {
    private static final BackupContext CONTEXT = TestBackups.context("a", "web1", "daily");

    @TempDir private Path targetDirectory;
    private TestBackups backups;

    @BeforeEach
    void setUp() {
        backups = new TestBackups(targetDirectory);
    }

    @Test
    void keepsBackupsFromAnotherClusterOrVmOrSeries() throws IOException {
        backups.saveAndPrune("cluster", TestBackups.context("b", "web1", "daily"), 0);
        backups.saveAndPrune("namesake", TestBackups.context("a", "web0", "daily"), 0);
        backups.saveAndPrune("manual", TestBackups.context("a", "web1", "manual"), 0);
        backups.saveAndPrune("old", CONTEXT, 0);

        assertThat(backups.saveAndPrune("new", CONTEXT, 1).removed()).containsExactly("old");
        assertThat(backups.backupNames()).containsExactly("cluster", "manual", "namesake", "new");
    }

    @Test
    void prunesBySequenceRegardlessOfTimestamps() throws IOException {
        for (var name : List.of("web-2099", "web-2030", "web-1970", "web-1970")) {
            backups.saveAndPrune(name, CONTEXT, 2);
        }
        assertThat(backups.backupNames()).containsExactly("web-1970", "web-1970-2");
    }

    @Test
    void slowBackupDoesNotPruneLaterBackup() throws IOException {
        var slowWriter = backups.begin("slow", CONTEXT, 1);
        backups.saveAndPrune("later", CONTEXT, 1);
        slowWriter.complete(512, _ -> {});
        assertThat(slowWriter.prune(RemovalGuard.NONE, _ -> {}).removed()).isEmpty();
    }

    @Test
    void truncatedBackupDoesNotCountTowardRetention() throws IOException {
        backups.saveAndPrune("good", CONTEXT, 0);
        backups.saveAndPrune("truncated", CONTEXT, 0);
        Files.writeString(targetDirectory.resolve("truncated/root.qcow2"), "");
        var pruneResult = backups.saveAndPrune("new", CONTEXT, 2);
        assertThat(pruneResult.removed()).isEmpty();
        assertThat(pruneResult.warnings())
                .singleElement()
                .asString()
                .contains("truncated is damaged");
    }

    @Test
    void keepsBackupsThatAreRenamedOrModifiedOrProtected(@TempDir Path otherDirectory)
            throws IOException {
        for (var name : List.of("a", "b", "c")) {
            backups.saveAndPrune(name, CONTEXT, 0);
        }
        Files.move(targetDirectory.resolve("a"), targetDirectory.resolve("before-upgrade"));
        Files.writeString(targetDirectory.resolve("b/notes.txt"), "mine");
        var link = Files.createSymbolicLink(otherDirectory.resolve("link"), targetDirectory);
        var pruneResult =
                backups.saveAndPrune("new", CONTEXT, 1, link.resolve("c").toString(), "/not/here");
        assertThat(backups.backupNames()).containsExactly("b", "before-upgrade", "c", "new");
        assertThat(pruneResult.warnings()).hasSize(2);
    }

    @Test
    void backupWithoutManifestIsPrunedOnlyIfJournalListsIt() throws IOException {
        for (var name : List.of("first", "a-second", "unknown")) {
            backups.saveAndPrune(name, CONTEXT, 0);
            Files.delete(targetDirectory.resolve(name).resolve(BackupDirectory.MANIFEST_FILE));
        }
        var context =
                new BackupContext(
                        "a",
                        "web1",
                        CONTEXT.options(),
                        List.of(),
                        List.of("first", "a-second"),
                        List.of());
        var pruneResult = backups.saveAndPrune("new", context, 2);
        assertThat(pruneResult.removed()).containsExactly("first");
        assertThat(pruneResult.warnings()).singleElement().asString().contains("1 older");
    }

    @Test
    void restoredVmContinuesSeriesAfterItsSourceBackupIsPruned() throws IOException {
        backups.saveAndPrune("1", CONTEXT, 0);
        backups.saveAndPrune("2", CONTEXT, 0);
        var restoredContext =
                new BackupContext(
                        "a",
                        "web2",
                        CONTEXT.options(),
                        List.of(targetDirectory + "/1/root.qcow2"),
                        List.of(),
                        List.of());
        assertThat(backups.saveAndPrune("3", restoredContext, 2).removed()).containsExactly("1");
        assertThat(backups.saveAndPrune("4", restoredContext, 2).removed()).containsExactly("2");
    }

    @Test
    void removesOnlyAbandonedBackupsOfThisCluster() throws IOException {
        backups.begin("ours", CONTEXT, 0);
        backups.begin("theirs", TestBackups.context("b", "web1", "daily"), 0);
        backups.begin("cancelled", CONTEXT, 0).discard();
        var series = new BackupSeries(targetDirectory, "web", CONTEXT);
        assertThat(series.removeAbandoned(Instant.now())).isEmpty();
        assertThat(series.removeAbandoned(Instant.now().plus(Duration.ofDays(1))))
                .containsExactly("ours.unfinished");
        assertThat(backups.backupNames()).containsExactly("theirs.unfinished");
    }

    @Test
    void verificationDetectsEveryBitFlipOutsideManifest() throws IOException {
        backups.saveAndPrune("b", CONTEXT, 0);
        var backup = new BackupDirectory(targetDirectory.resolve("b"));
        var random = new Random(44);
        var fileNames = backup.fileNames();
        for (int round = 0; round < 300; round++) {
            var file = backup.path().resolve(fileNames.get(round % 3));
            var original = Files.readAllBytes(file);
            var corrupted = original.clone();
            corrupted[random.nextInt(corrupted.length)] ^= (byte) (1 << random.nextInt(8));
            Files.write(file, corrupted);
            var result = BackupVerification.verify(backup, _ -> {}).result();
            assertThat(result)
                    .isIn(
                            BackupVerification.Integrity.DAMAGED,
                            file.endsWith(BackupDirectory.MANIFEST_FILE)
                                    ? BackupVerification.Integrity.INTACT
                                    : BackupVerification.Integrity.DAMAGED);
            Files.write(file, original);
        }
        assertThat(BackupVerification.verify(backup, _ -> {}).result())
                .isEqualTo(BackupVerification.Integrity.INTACT);
        assertThat(backup.specification().orElseThrow().at("/disks/0/sizeMiB").asInt())
                .isEqualTo(64);
    }

    @Test
    void prunesDuplicateBackupsBeforeOlderDistinctBackups() throws IOException {
        var writer = backups.begin("running", CONTEXT, 0);
        Files.writeString(writer.imagePath("root"), "other data", StandardOpenOption.APPEND);
        writer.complete(512, _ -> {});
        for (var day : List.of("fri", "sat", "sun")) {
            backups.saveAndPrune(day, CONTEXT, 2);
        }
        assertThat(backups.backupNames()).containsExactly("running", "sun");
    }

    @Test
    void restoredVmContinuesSeriesInEveryTarget(@TempDir Path offsite) throws IOException {
        backups.saveAndPrune("old", CONTEXT, 0);
        new TestBackups(offsite).saveAndPrune("copy", CONTEXT, 0);
        var restoredContext =
                new BackupContext(
                        "a",
                        "web2",
                        CONTEXT.options(),
                        List.of(offsite + "/copy/root.qcow2"),
                        List.of(),
                        List.of());

        assertThat(backups.saveAndPrune("new", restoredContext, 1).removed())
                .containsExactly("old");
    }

    @Test
    void backupReadsNothingOfOtherVmsTwice() throws IOException {
        for (int i = 0; i < 3; i++) {
            backups.saveAndPrune("warm-up", CONTEXT, 2);
        }
        long readsAlone = readsOfNextBackup();
        var manifest =
                Files.readString(
                        targetDirectory
                                .resolve(backups.backupNames().getLast())
                                .resolve(BackupDirectory.MANIFEST_FILE));
        for (int i = 0; i < 300; i++) {
            var other = Files.createDirectory(targetDirectory.resolve("db-" + i));
            Files.writeString(other.resolve(BackupDirectory.MANIFEST_FILE), manifest);
            TestBackups.editManifest(other, json -> json.put("vm", "db"));
        }

        assertThat(readsOfNextBackup()).isGreaterThan(readsAlone + 250);
        assertThat(readsOfNextBackup()).isLessThan(readsAlone + 50);
    }

    private long readsOfNextBackup() throws IOException {
        long before = readCount();
        backups.saveAndPrune("next", CONTEXT, 2);
        return readCount() - before;
    }

    private static long readCount() throws IOException {
        return Files.readAllLines(Path.of("/proc/thread-self/io")).stream()
                .filter(line -> line.startsWith("syscr: "))
                .mapToLong(line -> Long.parseLong(line.substring("syscr: ".length())))
                .sum();
    }

    @Test
    void renamedVmPrunesItsEarlierBackupsAndNotThoseOfItsFormerName() throws IOException {
        backups.saveAndPrune("own", CONTEXT, 0);
        backups.saveAndPrune("namesake", TestBackups.context("a", "web2", "daily"), 0);
        var writer =
                new BackupWriter(
                        "shop",
                        new BackupParameters(
                                targetDirectory.resolve("new").toString(),
                                TestBackups.SPEC.replace("web", "shop"),
                                1,
                                Set.of()),
                        TestBackups.context("a", "shop1", "daily")
                                .withEarlierVmIds(List.of("web1")));
        writer.assignSequenceNumber();
        Files.write(writer.imagePath("root"), TestBackups.header().array());
        writer.complete(512, _ -> {});

        var result = writer.prune(RemovalGuard.NONE, _ -> {});

        assertThat(result.removed()).containsExactly("own");
        assertThat(result.warnings()).isEmpty();
    }
}
