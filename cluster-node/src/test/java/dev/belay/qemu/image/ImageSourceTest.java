package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.NoQemu;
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
 * A guest can write into its raw disk what makes a VMDK of other files. Here qemu-img is a script.
 */
class ImageSourceTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private Path image;

    @BeforeEach
    void write() throws IOException {
        image = Files.writeString(dir.resolve("web.raw"), "# Disk DescriptorFile\n");
    }

    private ImageSource.Source look(String part) throws IOException {
        var settings = NoQemu.in(dir, Optional.empty());
        TestProgram.write(
                settings.img(),
                """
                #!/bin/sh
                echo '{"format": "vmdk", "virtual-size": 512, "required": 512,
                  "format-specific": {"data": {"extents": [{"filename": "%s"}]}}}'
                """
                        .formatted(dir.resolve(part)));
        return new ImageSource(settings).look(image);
    }

    @Test
    void noDiskOfAnotherGuestIsTakenForAPart() throws IOException {
        Files.writeString(dir.resolve("db.raw"), "secret");

        assertThatThrownBy(() -> look("db.raw"))
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("another VM's disk");
    }

    @Test
    void aVmdkMayHaveItsBytesInItselfOrBesideIt() throws IOException {
        Files.writeString(dir.resolve("web-flat.vmdk"), "0123456789");

        assertThat(look("web-flat.vmdk").length()).isEqualTo(10);
        assertThat(look("web.raw").length()).isEqualTo(Files.size(image));
    }
}
