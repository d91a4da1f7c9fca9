package dev.belay.qemu.disk;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.qemu.host.Mounts;
import dev.belay.server.Sensor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Writes to the file system where the VMs have their disks. One that hangs keeps it waiting, which
 * is a reading, too.
 */
public final class DiskSensor implements Sensor {
    private static final String FULL =
            "no free space left (remove orphaned disks with belay vm disks --remove)";

    /**
     * With less free space than this, the disk counts as full: guests would fill it in a moment.
     */
    private static final long FULL_BYTES = 16 << 20;

    private final Path disks;

    /** From the start: whoever writes a line into fstab mounts the disk a moment later. */
    private final Mounts mounts = Mounts.now();

    /**
     * @param disks the folder
     */
    public DiskSensor(Path disks) {
        this.disks = disks;
    }

    @Override
    public String name() {
        return "disk";
    }

    @Override
    public Duration pause() {
        return Duration.ofSeconds(1);
    }

    @Override
    public List<Component> known() {
        return List.of(seen(Health.UNKNOWN, "no response yet"));
    }

    @Override
    public List<Component> look() {
        return List.of(
                notMounted()
                        .or(() -> trouble(disks))
                        .map(why -> seen(Health.FAILED, why))
                        .orElseGet(() -> seen(Health.HEALTHY, warning())));
    }

    /** No reason for a VM to leave, but for somebody to make room in time. */
    private String warning() {
        var folder = disks.toFile();
        return folder.getUsableSpace() < folder.getTotalSpace() / 10
                ? "less than 10% free space (remove orphaned disks with belay vm disks --remove)"
                : "";
    }

    /** Why nothing new can be written there. Waits for as long as the disk does. */
    static Optional<String> trouble(Path disks) {
        try {
            DiskWatch.touch(disks);
            return full(disks);
        } catch (IOException e) {
            return Optional.of("not writable: " + e.getMessage());
        }
    }

    /** Why there is no room for anything new. */
    static Optional<String> full(Path disks) {
        return disks.toFile().getUsableSpace() < FULL_BYTES ? Optional.of(FULL) : Optional.empty();
    }

    /** Without its disk, a folder is on that of the system, where no VM's disks belong. */
    private Optional<String> notMounted() {
        return mounts.again()
                .missing(disks)
                .map(mount -> "%s is listed in /etc/fstab but is not mounted".formatted(mount));
    }

    private Component seen(Health health, String why) {
        return new Component(Kind.DISK, disks.toString(), health, why);
    }
}
