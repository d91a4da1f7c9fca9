package dev.belay.health;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.server.Sensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Reports the ZFS pools under the directories. It reads the kernel's statistics, because {@code
 * zpool} hangs on a suspended pool and is missing in containers.
 *
 * @param root the directory that has /proc
 */
public record ZfsSensor(Path root, List<Path> directories) implements Sensor {
    @Override
    public String name() {
        return "zfs";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(5);
    }

    @Override
    public List<Component> knownComponents() {
        return List.of(
                new Component(Kind.ZFS_POOL, "", Health.UNKNOWN, "it has not been read yet"));
    }

    @Override
    public List<Component> poll() {
        return Mount.holding(root, directories).stream()
                .filter(mount -> mount.type().equals("zfs"))
                .map(mount -> mount.source().split("[/@]", 2)[0])
                .distinct()
                .map(this::check)
                .toList();
    }

    private Component check(String pool) {
        var state =
                KernelFiles.readOrEmpty(
                        root.resolve("proc/spl/kstat/zfs").resolve(pool).resolve("state"));
        return switch (state) {
            case "ONLINE" -> new Component(Kind.ZFS_POOL, pool, Health.HEALTHY, "");
            case "DEGRADED" ->
                    new Component(
                            Kind.ZFS_POOL,
                            pool,
                            Health.DEGRADED,
                            "a drive has failed or is offline");
            case "FAULTED", "UNAVAIL", "SUSPENDED" ->
                    new Component(Kind.ZFS_POOL, pool, Health.FAILED, "its state is " + state);
            default ->
                    new Component(Kind.ZFS_POOL, pool, Health.UNKNOWN, "its state cannot be read");
        };
    }
}
