package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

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
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupSeriesTest {
    private static final BackupContext OURS = TestBackups.history("a", "web1", "daily");

    @TempDir private Path target;
    private TestBackups backups;

    @BeforeEach
    void create() {
        backups = new TestBackups(target);
    }

    @Test
    void otherClustersVmsAndSeriesAreLeftAlone() throws IOException {
        backups.save("cluster", TestBackups.history("b", "web1", "daily"), 0);
        backups.save("namesake", TestBackups.history("a", "web0", "daily"), 0);
        backups.save("manual", TestBackups.history("a", "web1", "manual"), 0);
        backups.save("old", OURS, 0);

        assertThat(backups.save("new", OURS, 1).removed()).containsExactly("old");
        assertThat(backups.names()).containsExactly("cluster", "manual", "namesake", "new");
    }

    @Test
    void theSequenceDecidesWhenTheClockGoesBackOrStands() throws IOException {
        for (var name : List.of("web-2099", "web-2030", "web-1970", "web-1970")) {
            backups.save(name, OURS, 2);
        }
        assertThat(backups.names()).containsExactly("web-1970", "web-1970-2");
    }

    @Test
    void aSlowBackupDoesNotRemoveOneThatBeganLater() throws IOException {
        var slow = backups.begin("slow", OURS, 1);
        backups.save("later", OURS, 1);
        slow.complete(512, _ -> {});
        assertThat(slow.prune(RemovalGuard.NONE).removed()).isEmpty();
    }

    @Test
    void anIncompleteBackupDoesNotPushOutAGoodOne() throws IOException {
        backups.save("good", OURS, 0);
        backups.save("truncated", OURS, 0);
        Files.writeString(target.resolve("truncated/root.qcow2"), "");
        var pruned = backups.save("new", OURS, 2);
        assertThat(pruned.removed()).isEmpty();
        assertThat(pruned.warnings()).singleElement().asString().contains("truncated is damaged");
    }

    @Test
    void renamedExtendedAndNeededBackupsStay(@TempDir Path elsewhere) throws IOException {
        for (var name : List.of("a", "b", "c")) {
            backups.save(name, OURS, 0);
        }
        Files.move(target.resolve("a"), target.resolve("before-upgrade"));
        Files.writeString(target.resolve("b/notes.txt"), "mine");
        var link = Files.createSymbolicLink(elsewhere.resolve("link"), target);
        var pruned = backups.save("new", OURS, 1, link.resolve("c").toString(), "/not/here");
        assertThat(backups.names()).containsExactly("b", "before-upgrade", "c", "new");
        assertThat(pruned.warnings()).hasSize(2);
    }

    @Test
    void aBackupWithoutManifestGoesOnlyIfTheJournalListsIt() throws IOException {
        for (var name : List.of("first", "a-second", "unknown")) {
            backups.save(name, OURS, 0);
            Files.delete(target.resolve(name).resolve(BackupDirectory.MANIFEST));
        }
        var listed =
                new BackupContext(
                        "a",
                        "web1",
                        OURS.options(),
                        List.of(),
                        List.of("first", "a-second"),
                        List.of());
        var pruned = backups.save("new", listed, 2);
        assertThat(pruned.removed()).containsExactly("first");
        assertThat(pruned.warnings()).singleElement().asString().contains("1 older");
    }

    @Test
    void aRestoredVmContinuesItsSeriesAfterItsSourceIsGone() throws IOException {
        backups.save("1", OURS, 0);
        backups.save("2", OURS, 0);
        var restored =
                new BackupContext(
                        "a",
                        "web2",
                        OURS.options(),
                        List.of(target + "/1/root.qcow2"),
                        List.of(),
                        List.of());
        assertThat(backups.save("3", restored, 2).removed()).containsExactly("1");
        assertThat(backups.save("4", restored, 2).removed()).containsExactly("2");
    }

    @Test
    void onlyOurOwnIdleUnfinishedBackupsAreRemoved() throws IOException {
        backups.begin("ours", OURS, 0);
        backups.begin("theirs", TestBackups.history("b", "web1", "daily"), 0);
        backups.begin("cancelled", OURS, 0).discard();
        var series = new BackupSeries(target, "web", OURS);
        assertThat(series.removeAbandoned(Instant.now())).isEmpty();
        assertThat(series.removeAbandoned(Instant.now().plus(Duration.ofDays(1))))
                .containsExactly("ours.unfinished");
        assertThat(backups.names()).containsExactly("theirs.unfinished");
    }

    @Test
    void anyChangedBitOfTheDataIsFoundAndNoManifestBreaksTheCheck() throws IOException {
        backups.save("b", OURS, 0);
        var backup = new BackupDirectory(target.resolve("b"));
        var random = new Random(44);
        for (int round = 0; round < 300; round++) {
            var file = backup.path().resolve(backup.files().get(round % 3));
            var good = Files.readAllBytes(file);
            var bad = good.clone();
            bad[random.nextInt(bad.length)] ^= (byte) (1 << random.nextInt(8));
            Files.write(file, bad);
            var result = Verification.of(backup, _ -> {}).result();
            assertThat(result)
                    .isIn(
                            Verification.Integrity.DAMAGED,
                            file.endsWith(BackupDirectory.MANIFEST)
                                    ? Verification.Integrity.INTACT
                                    : Verification.Integrity.DAMAGED);
            Files.write(file, good);
        }
        assertThat(Verification.of(backup, _ -> {}).result())
                .isEqualTo(Verification.Integrity.INTACT);
        assertThat(backup.specification().orElseThrow().at("/disks/0/sizeMiB").asInt())
                .isEqualTo(64);
    }

    @Test
    void identicalBackupsOfAStoppedVmDoNotPushOutItsHistory() throws IOException {
        var running = backups.begin("running", OURS, 0);
        Files.writeString(running.image("root"), "other data", StandardOpenOption.APPEND);
        running.complete(512, _ -> {});
        for (var day : List.of("fri", "sat", "sun")) {
            backups.save(day, OURS, 2);
        }
        assertThat(backups.names()).containsExactly("running", "sun");
    }

    @Test
    void aRestoredVmContinuesItsSeriesInEveryTarget(@TempDir Path offsite) throws IOException {
        backups.save("old", OURS, 0);
        new TestBackups(offsite).save("copy", OURS, 0);
        var restored =
                new BackupContext(
                        "a",
                        "web2",
                        OURS.options(),
                        List.of(offsite + "/copy/root.qcow2"),
                        List.of(),
                        List.of());

        assertThat(backups.save("new", restored, 1).removed()).containsExactly("old");
    }
}
