package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.backup.TestBackups;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupTargetTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final BackupTarget.Mount ROOT_MOUNT =
            new BackupTarget.Mount("/", "ext4 /dev/sda1");
    private static final BackupTarget.Mount OTHER_DEVICE_MOUNT =
            new BackupTarget.Mount("/backup", "ext4 /dev/sdc1");

    @TempDir private Path target;

    /** Checks the current mount, given that alpha stored the last backup on /dev/sdb1. */
    private Optional<String> mountProblem(BackupTarget.Mount currentMount, ServerName server) {
        return BackupTarget.mountCheck(target, currentMount)
                .checkMountUnchanged(
                        server,
                        List.of(
                                new StoredBackup(
                                        ALPHA,
                                        target + "/last",
                                        "/backup",
                                        "ext4 /dev/sdb1",
                                        List.of())));
    }

    @Test
    void findsInnermostMountOfPath() {
        var mountInfo =
                List.of(
                        "30 20 0:40 / /my\\040backup rw - autofs systemd-1 rw",
                        "20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw",
                        "31 30 0:41 /vms /my\\040backup rw - nfs4 nas:/b rw",
                        "- odd");
        assertThat(BackupTarget.Mount.of(Path.of("/my backup/x"), mountInfo))
                .isEqualTo(new BackupTarget.Mount("/my backup", "nfs4 nas:/b[/vms]"));
        assertThat(BackupTarget.Mount.of(Path.of("/my backups"), mountInfo)).isEqualTo(ROOT_MOUNT);
    }

    @Test
    void rejectsUnmountedTargetEvenOnServerThatNeverUsedIt() {
        for (var server : List.of(ALPHA, BRAVO)) {
            assertThat(mountProblem(ROOT_MOUNT, server).orElseThrow())
                    .contains("has changed", "/dev/sdb1", "--accept-mount");
        }
    }

    @Test
    void rejectsNewDeviceOnSameServerUnlessItHoldsLastBackup() throws IOException {
        assertThat(mountProblem(OTHER_DEVICE_MOUNT, ALPHA).orElseThrow()).contains("/dev/sdc1");
        assertThat(mountProblem(OTHER_DEVICE_MOUNT, BRAVO)).isEmpty();
        Files.createDirectory(target.resolve("last"));
        assertThat(mountProblem(OTHER_DEVICE_MOUNT, ALPHA)).isEmpty();
    }

    @Test
    void detectsDiskChangeDuringOfflineBackup() throws IOException {
        var disk = Files.writeString(target.resolve("root.raw"), "old");
        var source = new OfflineSource(Map.of(TestBackups.DISK, disk), 0, () -> {});
        source.requireUnchanged();
        await().untilAsserted(() -> {
            Files.writeString(disk, "new");
            assertThatThrownBy(source::requireUnchanged).hasMessageContaining("was started");
        });
    }

    @Test
    void detectsUnmountedShareWhenNoMountWasRecorded() throws IOException {
        var context =
                new BackupContext(
                        "a", "1", BackupOptions.DAILY, List.of(), List.of("last"), List.of());
        var mountCheck = BackupTarget.mountCheck(target, ROOT_MOUNT);
        assertThat(mountCheck.checkEarlierBackupsExist(context).orElseThrow())
                .contains("nothing is mounted");
        Files.createDirectory(target.resolve("last"));
        assertThat(mountCheck.checkEarlierBackupsExist(context)).isEmpty();
    }
}
