package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.BackupDirectory;
import dev.belay.system.ReleaseUpgradeTestBase.Recording;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the restic repository that a backup job of release 0.4.0 has written. */
@Tag("update")
class Format5OffsiteTest {
    private static final Recording RECORDING = new Recording("0.4.0");

    @Test
    void fetchedCopyHasItsChainAndAllData(@TempDir Path directory) throws IOException {
        RECORDING.extract("backup.tar.xz", directory);
        var credentials =
                Files.writeString(
                        directory.resolve("offsite.env"),
                        "RESTIC_CACHE_DIR=" + directory.resolve("cache"),
                        StandardOpenOption.APPEND);
        var fetched = Files.createDirectory(directory.resolve("fetched"));

        Script.run(
                "../../belay",
                "backup",
                "offsite",
                "fetch",
                "web",
                "--to=" + fetched,
                "--repository=" + directory.resolve("restic"),
                "--credentials=" + credentials);

        Script.run("../../belay", "vm", "backup", "verify", fetched.toString());
        var backups = BackupDirectory.listIn(fetched);
        assertThat(backups).hasSize(2);
        assertThat(ScriptedRecordingTestBase.checksumInBackup(backups.getLast().path(), directory))
                .isEqualTo(RECORDING.checksum("web/offsite"));
    }
}
