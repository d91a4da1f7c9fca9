package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.node.JsonNodeFactory;

/** A backup's settings can name files of the server (safety rule 50). */
class ServerFilesTest {
    private final Path directory;
    private final Path target;
    private final BackupDirectory backup;

    ServerFilesTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        target = directory.resolve("backups");
        backup = new BackupDirectory(Files.createDirectories(target.resolve("web-1")));
        setPermissions(directory, "rwxr-xr-x");
        setPermissions(target, "rwxr-xr-x");
    }

    private static void setPermissions(Path file, String permissions) throws IOException {
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString(permissions));
    }

    private boolean isPrivate(String file) throws IOException {
        return new ServerFiles(
                        JsonNodeFactory.instance.objectNode().put("initrd", file), _ -> false)
                .mayBePrivate(backup);
    }

    @Test
    void findsPrivateFileThatOriginalVmDoesNotUse() throws IOException {
        var file = Files.createFile(directory.resolve("secret"));
        setPermissions(file, "rw-r-----");
        var spec = JsonNodeFactory.instance.objectNode().put("initrd", file.toString());

        assertThat(new ServerFiles(spec, _ -> false).warning().orElseThrow())
                .endsWith(file.toString());
        assertThat(new ServerFiles(spec, _ -> false).mayBePrivate(backup)).isTrue();
        assertThat(new ServerFiles(spec, file.toString()::equals).mayBePrivate(backup)).isFalse();
    }

    /** The temporary directory may be a mount, which counts as the backup storage as a whole. */
    @Test
    void fileIsPublicOnlyIfThisMachineShowsIt() throws IOException {
        assertThat(isPrivate("/bin/sh")).isFalse();
        assertThat(isPrivate("/missing/file")).isTrue();
    }

    @Test
    void kernelAndInitrdBesideItNeedNotExistOnThisMachine() throws IOException {
        var spec =
                JsonNodeFactory.instance
                        .objectNode()
                        .put("kernel", "/missing/vmlinuz")
                        .put("initrd", "/missing/initrd");
        var files = new ServerFiles(spec, _ -> false);
        assertThat(files.mayBePrivate(backup)).isFalse();

        spec.put("initrd", "/missing/legs/db/root.raw");
        assertThat(files.mayBePrivate(backup)).isTrue();

        spec.put("kernel", target + "/vmlinuz").put("initrd", target + "/initrd");
        assertThat(files.mayBePrivate(backup)).isTrue();
    }

    @Test
    void readableFileInPrivateDirectoryIsPrivate() throws IOException {
        var file = Files.createFile(directory.resolve("secret"));
        setPermissions(file, "rw-r--r--");
        setPermissions(directory, "rwx------");

        assertThat(isPrivate(file.toString())).isTrue();
    }

    @Test
    void anythingOnBackupStorageOrCephMayBePrivate() throws IOException {
        var link = Files.createSymbolicLink(target.resolve("link"), Path.of("/bin/sh"));

        assertThat(isPrivate(link.toString())).isTrue();
        assertThat(isPrivate(target + "/created-later")).isTrue();
        assertThat(isPrivate("rbd:vms/db")).isTrue();
    }
}
