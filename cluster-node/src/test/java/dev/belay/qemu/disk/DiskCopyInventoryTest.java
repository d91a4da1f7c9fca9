package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.TestProgram;
import dev.belay.qemu.disk.DiskCopyMarkers.Marker;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.replica.DiskFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskCopyInventoryTest {
    private static final VmName VM = new VmName("web");
    private static final Epoch EPOCH = new Epoch(8);

    private static final String FAKE_QEMU_IMG =
            """
            #!/bin/sh
            case "$*" in
              info*.active.*) echo '{"backing-filename": "root.hidden.e8.qcow2", "backing-filename-format": "qcow2"}' ;;
              info*.hidden.*) echo '{"backing-filename": "root.raw", "backing-filename-format": "raw"}' ;;
            esac
            """;

    @Test
    void vmStartsAfterDiskWithOverlaysIsRemoved(@TempDir Path dir) throws IOException {
        var settings =
                QemuSettingsBuilder.builder(FormerVmDisksTest.settings(dir))
                        .qemuImg(TestProgram.writeScript(dir.resolve("fake-img"), FAKE_QEMU_IMG))
                        .build();
        var diskCopies = new DiskCopyFiles(settings);
        var paths = diskCopies.paths();
        var markers = new DiskCopyMarkers(paths);
        markers.recordFirstEpoch(VM, EPOCH);
        for (var disk : List.of("data", "root")) {
            Files.writeString(paths.diskFile(VM, disk), disk);
            Files.createFile(paths.activeOverlay(VM, disk, EPOCH));
            Files.createFile(paths.hiddenOverlay(VM, disk, EPOCH));
        }
        markers.writeMarker(
                VM, new Marker(Marker.Kind.UNMERGED_OVERLAY, EPOCH, List.of("data", "root")));

        new DiskCopyInventory(settings)
                .remove(
                        new DiskFile(
                                VM,
                                "data",
                                paths.diskFile(VM, "data").toString(),
                                false,
                                Optional.of(EPOCH),
                                1,
                                1,
                                Instant.EPOCH,
                                false));
        var rootDisk = new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
        diskCopies.prepareForStart(
                VmSpec.of(VM, 64).withDisks(List.of(rootDisk)).withLevel(ProtectionLevel.SYSTEM),
                EPOCH.next(),
                DiskHistory.HAS_RUN);

        assertThat(paths.directory(VM).toFile().list())
                .containsExactlyInAnyOrder("root.raw", "since.json");
    }
}
