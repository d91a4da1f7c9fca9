package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.disk.DiskCopyFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a VM whose disk was created from an image that no longer exists. */
class MissingSourceImageTest {
    @TempDir private Path directory;

    @Test
    void serverWithDiskCopyNeedsNoImage() throws IOException {
        var settings = SettingsWithoutQemu.create(directory, Optional.empty());
        var diskCopies = new DiskCopyFiles(settings);
        var specCheck = new SpecCheck(new QemuInstallation(settings));
        var missingImage = directory.resolve("gone.raw").toString();
        var spec =
                VmSpec.of(new VmName("web"), 128)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.MIRRORED,
                                                Optional.of(missingImage),
                                                "raw",
                                                0)))
                        .withPriority(0);
        assertThat(specCheck.problems(diskCopies.withoutUnneededImages(spec)))
                .singleElement()
                .asString()
                .contains(missingImage);

        var vmDirectory = Files.createDirectories(diskCopies.paths().root().resolve("web"));
        Files.writeString(vmDirectory.resolve("root.raw"), "data");
        assertThat(specCheck.problems(diskCopies.withoutUnneededImages(spec))).isEmpty();

        Files.writeString(
                vmDirectory.resolve("mark.json"),
                "{\"kind\":\"UNUSED\",\"epoch\":{\"value\":1},\"disks\":[\"root\"]}");
        assertThat(specCheck.problems(diskCopies.withoutUnneededImages(spec)))
                .as("the image is needed to recreate a disk that was never used")
                .isNotEmpty();
    }
}
