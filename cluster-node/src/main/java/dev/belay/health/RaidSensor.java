package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.server.Sensor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Reports the Linux software RAID arrays under the directories, also through partitions, LVM and
 * encryption.
 *
 * @param root the directory that has /sys and /proc
 */
public record RaidSensor(Path root, List<Path> directories) implements Sensor {
    @Override
    public String name() {
        return "raid";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(5);
    }

    @Override
    public List<Component> knownComponents() {
        return List.of(new Component(Kind.RAID, "", Health.UNKNOWN, "it has not been read yet"));
    }

    @Override
    public List<Component> poll() {
        return Mount.holding(root, directories).stream()
                .flatMap(this::devicesOf)
                .flatMap(RaidSensor::withLowerDevices)
                .distinct()
                // RAID 0 has no redundancy to lose, and no such file.
                .filter(device -> Files.exists(device.resolve("md/degraded")))
                .map(RaidSensor::check)
                .toList();
    }

    /** The device number of a Btrfs mount is not that of its source. */
    private Stream<Path> devicesOf(Mount mount) {
        var bySource =
                Stream.of(mount.source())
                        .filter(source -> source.startsWith("/dev/"))
                        .map(source ->
                                KernelFiles.fileName(
                                        KernelFiles.resolveLinks(
                                                root.resolve(source.substring(1)))))
                        .map(root.resolve("sys/class/block")::resolve);
        return Stream.concat(
                        Stream.of(root.resolve("sys/dev/block").resolve(mount.device())), bySource)
                .filter(Files::exists)
                .limit(1);
    }

    private static Stream<Path> withLowerDevices(Path link) {
        var device = KernelFiles.resolveLinks(link);
        var whole =
                Files.exists(device.resolve("partition"))
                        ? device.resolve("..").normalize()
                        : device;
        return Stream.concat(
                Stream.of(whole),
                KernelFiles.list(whole.resolve("slaves")).stream()
                        .flatMap(RaidSensor::withLowerDevices));
    }

    private static Component check(Path device) {
        var name = KernelFiles.fileName(device);
        var array = device.resolve("md");
        var missing = KernelFiles.readOrEmpty(array.resolve("degraded"));
        if (!missing.matches("\\d+")) {
            return new Component(Kind.RAID, name, Health.UNKNOWN, "its state cannot be read");
        }
        if (missing.equals("0")) {
            return new Component(Kind.RAID, name, Health.HEALTHY, "");
        }
        var faulty =
                KernelFiles.list(array).stream()
                        .filter(member -> KernelFiles.fileName(member).startsWith("dev-"))
                        .filter(member ->
                                KernelFiles.readOrEmpty(member.resolve("state")).contains("faulty"))
                        .map(member -> KernelFiles.fileName(member).substring("dev-".length()))
                        .toList();
        // During a reshape, the file has the old count in parentheses.
        var total = KernelFiles.readOrEmpty(array.resolve("raid_disks")).split(" ", 2)[0];
        var reason =
                "it lacks %s of its %s members%s%s"
                        .formatted(
                                missing,
                                total,
                                faulty.isEmpty()
                                        ? ""
                                        : " (failed: %s)".formatted(String.join(", ", faulty)),
                                KernelFiles.readOrEmpty(array.resolve("sync_action"))
                                                .equals("recover")
                                        ? ", and is rebuilding"
                                        : "");
        return new Component(Kind.RAID, name, Health.DEGRADED, reason);
    }
}
