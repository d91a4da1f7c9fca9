package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.TestProgram;
import dev.belay.qemu.disk.LegMarks.Mark;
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

class LegInventoryTest {
    private static final VmName VM = new VmName("web");
    private static final Epoch EPOCH = new Epoch(8);

    private static final String IMG =
            """
            #!/bin/sh
            case "$*" in
              info*.active.*) echo '{"backing-filename": "root.hidden.e8.qcow2", "backing-filename-format": "qcow2"}' ;;
              info*.hidden.*) echo '{"backing-filename": "root.raw", "backing-filename-format": "raw"}' ;;
            esac
            """;

    /** Its newest bytes were beside it, as were those of a disk that the VM still has. */
    @Test
    void aVmStartsWithoutADiskThatWasTakenAwayAndRemoved(@TempDir Path dir) throws IOException {
        var settings =
                QemuSettingsBuilder.builder(EarlierLegsTest.settings(dir))
                        .img(TestProgram.write(dir.resolve("fake-img"), IMG))
                        .build();
        var legs = new LegFiles(settings);
        var paths = legs.paths();
        var marks = new LegMarks(paths);
        marks.begin(VM, EPOCH);
        for (var disk : List.of("data", "root")) {
            Files.writeString(paths.leg(VM, disk), disk);
            Files.createFile(paths.active(VM, disk, EPOCH));
            Files.createFile(paths.hidden(VM, disk, EPOCH));
        }
        marks.put(VM, new Mark(Mark.Kind.OVERLAID, EPOCH, List.of("data", "root")));

        new LegInventory(settings)
                .remove(
                        new DiskFile(
                                VM,
                                "data",
                                paths.leg(VM, "data").toString(),
                                false,
                                Optional.of(EPOCH),
                                1,
                                1,
                                Instant.EPOCH,
                                false));
        var root = new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 1);
        legs.makeReady(
                VmSpec.of(VM, 64).withDisks(List.of(root)).withLevel(Level.SYSTEM),
                EPOCH.next(),
                Past.RAN);

        assertThat(paths.folder(VM).toFile().list())
                .containsExactlyInAnyOrder("root.raw", "since.json");
    }
}
