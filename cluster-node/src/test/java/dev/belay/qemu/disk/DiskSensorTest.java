package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DiskSensorTest {
    @TempDir Path directory;

    @Test
    void probeThatLacksSpaceMeansAFullDisk() throws IOException {
        Files.createSymbolicLink(
                directory.resolve(DiskStallDetector.PROBE_FILE), Path.of("/dev/full"));

        assertThat(DiskSensor.findWriteProblem(directory)).contains(Component.DISK_FULL);
    }

    @Test
    void anyOtherErrorMeansAnUnwritableDisk() throws IOException {
        Files.createDirectory(directory.resolve(DiskStallDetector.PROBE_FILE));

        assertThat(DiskSensor.findWriteProblem(directory).orElseThrow()).startsWith("not writable");
    }
}
