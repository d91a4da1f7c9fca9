package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.BackupWriter;
import dev.belay.backup.TestBackups;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.job.ProgressStream;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Clones a disk on XFS while it is being written. A copy of the disk stands in for its snapshot.
 */
@Tag("backup")
@Timeout(120)
class RealBackupCloneTest {
    @Test
    void writesDuringCloneAreNotInSnapshot(@TempDir Path directory) throws IOException {
        var settings = QemuLab.settings(directory, "clone", "BELAY_QEMU");
        run(
                directory,
                "truncate -s 1G image && /usr/sbin/mkfs.xfs -q image && mkdir xfs && mount -o loop image xfs");
        try {
            cloneAndCompare(settings, directory.resolve("xfs"));
        } finally {
            run(directory, "umount -l xfs");
        }
    }

    private static void cloneAndCompare(QemuSettings settings, Path xfs) throws IOException {
        run(
                xfs,
                "for at in 0 3000000 8388588; do dd if=/dev/urandom of=root.raw bs=1M seek=$at count=20; done; cp root.raw before.raw");
        var map = ChangeMap.of(xfs.resolve("root.raw"));
        map.open();
        var context =
                new BackupContext(
                        "a", "1", BackupOptions.ofSnapshot("one"), List.of(), List.of(), List.of());
        var writer =
                new BackupWriter(
                        "web",
                        new BackupParameters(
                                xfs.resolve("web-1").toString(), TestBackups.SPEC, 0, Set.of()),
                        context);
        var disk =
                new SourceDisk(
                        TestBackups.DISK,
                        RawDisk.ofFile(map.diskFile()),
                        DiskChanges.begin(map),
                        Optional.of(() -> NbdClient.open(xfs.resolve("nbd"), "before")));
        for (var offset : List.of("1M", "5G", "8388607M")) {
            run(
                    xfs,
                    "LD_PRELOAD=%s %s $BELAY_QEMU_IMG bench -w -c 1 --pattern 7 -o %s -f raw root.raw"
                            .formatted(
                                    settings.lseekPreloadLibrary(),
                                    ChangeMap.environmentVariable(List.of(map)),
                                    offset));
        }
        run(
                xfs,
                "$BELAY_QSD --daemonize --pidfile $PWD/pid --blockdev file,node-name=before,filename=before.raw,read-only=on --nbd-server addr.type=unix,addr.path=nbd --export nbd,id=before,node-name=before");
        try {
            assertThat(
                            new BackupDiskCloner(settings, writer, new ProgressStream(), () -> {})
                                    .tryRun(List.of(disk)))
                    .isTrue();
        } finally {
            run(xfs, "kill $(cat pid)");
        }

        run(
                xfs,
                "$BELAY_QEMU_IMG check %1$s && $BELAY_QEMU_IMG compare -f raw before.raw %1$s"
                        .formatted(writer.imagePath("root")));
    }

    private static void run(Path directory, String script) {
        var result =
                Tool.run(
                        Duration.ofMinutes(1),
                        List.of("env", "-C", directory.toString(), "sh", "-ec", script));
        assertThat(result.isSuccess()).as("%s: %s", script, result.output()).isTrue();
    }
}
