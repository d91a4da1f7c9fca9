package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.doctor.Finding.Verdict;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DedicatedDiskCheckTest {
    @TempDir Path dataDir;

    @Test
    void warnsIfVmDisksShareTheDiskOfTheClusterLog() {
        var disksDir = dataDir.resolve("not-yet-created");

        assertThat(new DedicatedDiskCheck(dataDir, disksDir).run())
                .singleElement()
                .returns("disk " + disksDir, Finding::subject)
                .returns(Verdict.POOR, Finding::verdict);
    }

    @Test
    void acceptsAnotherFileSystem() {
        assertThat(new DedicatedDiskCheck(dataDir, Path.of("/proc")).run()).isEmpty();
    }

    @Test
    void runsOnlyIfVmDisksHaveTheirOwnDirectory() {
        assertThat(DiskCheck.of(dataDir, dataDir)).hasExactlyElementsOfTypes(DiskCheck.class);
        assertThat(DiskCheck.of(dataDir, Path.of("/srv/belay")))
                .hasExactlyElementsOfTypes(
                        DiskCheck.class, DiskCheck.class, DedicatedDiskCheck.class);
    }

    @Test
    void timeoutBlamesNeitherDisk() {
        assertThat(new DedicatedDiskCheck(dataDir, Path.of("/srv/belay")).timeoutFinding())
                .returns("dedicated disk", Finding::subject)
                .returns(Verdict.UNKNOWN, Finding::verdict);
    }
}
