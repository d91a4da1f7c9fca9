package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupIndexTest {
    @TempDir private Path target;

    @BeforeEach
    void saveThreeBackupsOfWeb() throws IOException {
        for (var name : List.of("b", "c", "a")) {
            new TestBackups(target).saveAndPrune(name, TestBackups.context("x", "w", "daily"), 0);
        }
    }

    /** A backup with an unreadable manifest could be any VM's, so a second read would show. */
    @Test
    void readsAnotherVmsManifestOnlyOnce() throws IOException {
        assertThat(BackupIndex.of(target).candidatesFor("db")).isEmpty();

        Files.writeString(target.resolve("b").resolve(BackupDirectory.MANIFEST_FILE), "{");

        assertThat(BackupIndex.of(target).candidatesFor("db")).isEmpty();
    }

    @Test
    void findsNewestBackupAfterAnotherProcessChangedTheTarget() throws IOException {
        assertThat(newestNames()).containsExactly("a");

        Directories.delete(target.resolve("a"));
        assertThat(newestNames()).containsExactly("c");

        Files.writeString(target.resolve("c").resolve(BackupDirectory.MANIFEST_FILE), "{");
        assertThat(newestNames()).containsExactly("b");
    }

    private List<String> newestNames() throws IOException {
        return BackupIndex.of(target).newestCandidatesFor("web", List.of()).stream()
                .map(BackupDirectory::name)
                .toList();
    }
}
