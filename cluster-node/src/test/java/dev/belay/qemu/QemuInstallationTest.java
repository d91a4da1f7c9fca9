package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class QemuInstallationTest {
    @TempDir private Path dir;

    @Test
    void reportsDisksDirectoryThatCannotBeCreated() throws IOException {
        var settings = SettingsWithoutQemu.create(dir, Optional.empty());
        var problem = "The directory " + settings.disksDir() + " is not writable by this node.";
        assertThat(new QemuInstallation(settings).missingPrerequisites())
                .extracting(QemuInstallation.MissingPrerequisite::problem)
                .doesNotContain(problem);

        Files.createFile(settings.disksDir());

        assertThat(new QemuInstallation(settings).missingPrerequisites())
                .extracting(QemuInstallation.MissingPrerequisite::problem)
                .contains(problem);
    }
}
