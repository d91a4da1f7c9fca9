package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.qemu.host.Mounts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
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
    void missingMountNamesTheDisksThatItWouldHide() throws IOException {
        var fstab = List.of("/dev/sdb %s ext4 defaults".formatted(directory));
        var sensor = new DiskSensor(directory, Mounts.of(fstab, List.of()));
        var vmDirectory = Files.createDirectories(directory.resolve("legs/web"));

        var empty = sensor.poll().getFirst();
        Files.createFile(vmDirectory.resolve("root.raw"));
        var inUse = sensor.poll().getFirst();

        assertThat(List.of(empty, inUse))
                .extracting(Component::health)
                .containsOnly(Component.Health.FAILED);
        assertThat(empty.isBypassed()).isFalse();
        assertThat(inUse.isBypassed()).isTrue();

        var probe = directory.resolve(DiskStallDetector.PROBE_FILE);
        Files.delete(probe);
        Files.createDirectory(probe);
        assertThat(sensor.poll().getFirst().reason()).startsWith("not writable");
    }

    @Test
    void anyOtherErrorMeansAnUnwritableDisk() throws IOException {
        Files.createDirectory(directory.resolve(DiskStallDetector.PROBE_FILE));

        assertThat(DiskSensor.findWriteProblem(directory).orElseThrow()).startsWith("not writable");
    }
}
