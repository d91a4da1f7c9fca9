package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.SettingsWithoutQemu;
import dev.belay.qemu.TestProgram;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A VMDK descriptor lists other files as its extents. A guest could write such a descriptor into
 * its raw disk to gain access to another VM's disk. These tests use a fake qemu-img.
 */
class ImageSourceInspectorTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private Path image;

    @BeforeEach
    void writeImage() throws IOException {
        image = Files.writeString(dir.resolve("web.raw"), "# Disk DescriptorFile\n");
    }

    private ImageSourceInspector.Source inspectWithExtent(String extent) throws IOException {
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        TestProgram.writeScript(
                settings.qemuImg(),
                """
                #!/bin/sh
                echo '{"format": "vmdk", "virtual-size": 512, "required": 512,
                  "format-specific": {"data": {"extents": [{"filename": "%s"}]}}}'
                """
                        .formatted(dir.resolve(extent)));
        return new ImageSourceInspector(settings).inspect(image);
    }

    @Test
    void rejectsExtentThatBelongsToAnotherVm() throws IOException {
        Files.writeString(dir.resolve("db.raw"), "secret");

        assertThatThrownBy(() -> inspectWithExtent("db.raw"))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("another VM's disk");
    }

    @Test
    void acceptsExtentInSameFileOrSiblingVmdk() throws IOException {
        Files.writeString(dir.resolve("web-flat.vmdk"), "0123456789");

        assertThat(inspectWithExtent("web-flat.vmdk").totalFileBytes()).isEqualTo(10);
        assertThat(inspectWithExtent("web.raw").totalFileBytes()).isEqualTo(Files.size(image));
    }
}
