package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.doctor.Finding.Verdict;
import dev.belay.qemu.host.Mounts;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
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
    void staysSilentWhileEitherDiskIsNotMounted() {
        var logDir = dataDir.resolve("log");
        var disksDir = dataDir.resolve("vms");
        var check = new DedicatedDiskCheck(logDir, disksDir);

        assertThat(check.evaluate(new Mounts(List.of(), Set.of()))).hasSize(1);
        assertThat(check.evaluate(new Mounts(List.of(logDir), Set.of()))).isEmpty();
        assertThat(check.evaluate(new Mounts(List.of(disksDir), Set.of()))).isEmpty();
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
