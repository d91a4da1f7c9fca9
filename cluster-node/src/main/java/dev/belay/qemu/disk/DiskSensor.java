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
    private static final String FULL_MESSAGE =
            "no free space left (remove orphaned disks with belay vm disks --remove)";

    /**
     * With less free space than this, the disk counts as full: guests would fill it in a moment.
     */
    private static final long MIN_FREE_BYTES = 16 << 20;

    private final Path disksDir;

    /** From the start: whoever writes a line into fstab mounts the disk a moment later. */
    private final Mounts mounts = Mounts.read();

    /**
     * @param disksDir the folder
     */
    public DiskSensor(Path disksDir) {
        this.disksDir = disksDir;
    }

    @Override
    public String name() {
        return "disk";
    }

    @Override
    public Duration pollInterval() {
        return Duration.ofSeconds(1);
    }

    @Override
    public List<Component> knownComponents() {
        return List.of(component(Health.UNKNOWN, "no response yet"));
    }

    @Override
    public List<Component> poll() {
        return List.of(
                mountProblem()
                        .or(() -> writeProblem(disksDir))
                        .map(reason -> component(Health.FAILED, reason))
                        .orElseGet(() -> component(Health.HEALTHY, lowSpaceWarning())));
    }

    /** No reason for a VM to leave, but for somebody to make room in time. */
    private String lowSpaceWarning() {
        var directory = disksDir.toFile();
        return directory.getUsableSpace() < directory.getTotalSpace() / 10
                ? "less than 10% free space (remove orphaned disks with belay vm disks --remove)"
                : "";
    }

    /** Why nothing new can be written there. Waits for as long as the disk does. */
    static Optional<String> writeProblem(Path disksDir) {
        try {
            DiskStallDetector.writeProbe(disksDir);
            return spaceProblem(disksDir);
        } catch (IOException e) {
            return Optional.of("not writable: " + e.getMessage());
        }
    }

    /** Why there is no room for anything new. */
    static Optional<String> spaceProblem(Path disksDir) {
        return disksDir.toFile().getUsableSpace() < MIN_FREE_BYTES ? Optional.of(FULL_MESSAGE) : Optional.empty();
    }

    /** Without its disk, a folder is on that of the system, where no VM's disks belong. */
    private Optional<String> mountProblem() {
        return mounts.refresh()
                .findMissingMount(disksDir)
                .map(mount -> "%s is listed in /etc/fstab but is not mounted".formatted(mount));
    }

    private Component component(Health health, String reason) {
        return new Component(Kind.DISK, disksDir.toString(), health, reason);
    }
}
