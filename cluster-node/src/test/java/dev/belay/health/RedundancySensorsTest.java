package dev.belay.health;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Uses imitations of /sys and /proc. {@link RealRaidAndBondTest} has a real kernel. */
class RedundancySensorsTest {
    private static final List<Path> DIRECTORIES = List.of(Path.of("/nowhere/vm disks"));

    @TempDir private Path root = Path.of("");

    private void write(String file, String text) throws IOException {
        Files.createDirectories(root.resolve(file).resolve("..").normalize());
        Files.writeString(root.resolve(file), text + "\n");
    }

    private void link(String link, String target) throws IOException {
        Files.createDirectories(root.resolve(link).resolve("..").normalize());
        Files.createSymbolicLink(root.resolve(link), root.resolve(target));
    }

    @Test
    void findsOnlyTheArrayBelowTheDirectoryThroughLvmAndPartition() throws IOException {
        write(
                "proc/self/mountinfo",
                """
                25 1 9:0 / / rw shared:1 - ext4 /dev/md0 rw
                26 25 253:0 / /nowhere/vm\\040disks rw shared:2 - xfs /dev/mapper/vg-vms rw\
                """);
        for (var array : List.of("md0", "md1")) {
            write("sys/devices/%s/md/degraded".formatted(array), "1");
            write("sys/devices/%s/md/raid_disks".formatted(array), "3 (2)");
        }
        write("sys/devices/md1/md1p1/partition", "1");
        link("sys/devices/dm-0/slaves/md1p1", "sys/devices/md1/md1p1");
        link("sys/dev/block/9:0", "sys/devices/md0");
        link("sys/dev/block/253:0", "sys/devices/dm-0");
        var sensor = new RaidSensor(root, DIRECTORIES);

        assertThat(sensor.poll())
                .containsExactly(
                        new Component(
                                Kind.RAID, "md1", Health.DEGRADED, "it lacks 1 of its 3 members"));
        write("sys/devices/md1/md/degraded", "");
        assertThat(sensor.poll()).extracting(Component::health).containsExactly(Health.UNKNOWN);
    }

    @ParameterizedTest
    @CsvSource({"ONLINE,HEALTHY", "DEGRADED,DEGRADED", "SUSPENDED,FAILED", "TRANSITIONING,UNKNOWN"})
    void reportsThePoolOfTheDirectory(String state, Health health) throws IOException {
        write(
                "proc/self/mountinfo",
                """
                25 1 0:24 / / rw shared:1 - zfs rpool/ROOT/debian rw,xattr
                26 25 0:41 / /nowhere rw shared:2 - zfs tank/vms rw,xattr\
                """);
        write("proc/spl/kstat/zfs/rpool/state", "DEGRADED");
        write("proc/spl/kstat/zfs/tank/state", state);

        assertThat(new ZfsSensor(root, DIRECTORIES).poll())
                .singleElement()
                .returns("tank", Component::name)
                .returns(health, Component::health);
    }

    @Test
    void anyMountTableIsRead() throws IOException {
        var random = new Random(1);
        var line = "26 25 0:41 / /nowhere rw shared:2 - zfs tank/vms rw,xattr";
        for (int round = 0; round < 500; round++) {
            write(
                    "proc/self/mountinfo",
                    new StringBuilder(line)
                            .insert(random.nextInt(line.length()), (char) random.nextInt(128))
                            .deleteCharAt(random.nextInt(line.length()))
                            .toString());

            assertThat(new ZfsSensor(root, DIRECTORIES).poll()).noneMatch(Component::isUnhealthy);
            assertThat(new RaidSensor(root, DIRECTORIES).poll()).isEmpty();
        }
    }
}
