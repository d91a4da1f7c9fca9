package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A backup's settings can name files of the server (safety rule 50). */
class ServerFilesTest {
    @Test
    void findsPrivateFileThatOriginalVmDoesNotUse(@TempDir Path dir) throws IOException {
        var file = dir.resolve("secret");
        var spec = JsonNodeFactory.instance.objectNode().put("initrd", file.toString());
        assertThat(BackupDirectory.serverFilesWarning(spec, _ -> false).orElseThrow())
                .endsWith(file.toString());
        assertThat(BackupDirectory.namesPrivateServerFile(spec, _ -> false))
                .as("missing")
                .isFalse();

        Files.setPosixFilePermissions(
                Files.createFile(file), PosixFilePermissions.fromString("rw-r--r--"));
        assertThat(BackupDirectory.namesPrivateServerFile(spec, _ -> false)).isFalse();

        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r-----"));
        assertThat(BackupDirectory.namesPrivateServerFile(spec, _ -> false)).isTrue();
        assertThat(BackupDirectory.namesPrivateServerFile(spec, file.toString()::equals)).isFalse();
    }
}
