package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class InstallationTest {
    @TempDir private Path dir;

    @Test
    void aFolderForDisksThatCannotBeMadeIsAProblem() throws IOException {
        var settings = NoQemu.in(dir, Optional.empty());
        var complaint = "The directory " + settings.disksDir() + " is not writable by this node.";
        assertThat(new Installation(settings).lacks())
                .extracting(Installation.Lack::fact)
                .doesNotContain(complaint);

        Files.createFile(settings.disksDir());

        assertThat(new Installation(settings).lacks())
                .extracting(Installation.Lack::fact)
                .contains(complaint);
    }
}
