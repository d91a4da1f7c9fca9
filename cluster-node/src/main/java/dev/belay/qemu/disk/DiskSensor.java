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
 * Uses test writes to check the health of the file system that holds the VM disks. If the file
 * system hangs, {@link #poll} hangs too, and the caller treats that as a failure.
 */
public final class DiskSensor implements Sensor {
    /**
     * With less free space than this, the disk counts as full: guests would fill it in a moment.
     */
    private static final long MIN_FREE_BYTES = 16 << 20;

    private final Path disksDir;

    /**
     * The fstab is read only once. Otherwise, a new entry would count as a failure until the
     * administrator mounted it.
     */
    private final Mounts mounts;

    public DiskSensor(Path disksDir) {
        this(disksDir, Mounts.read());
    }

    DiskSensor(Path disksDir, Mounts mounts) {
        this.disksDir = disksDir;
        this.mounts = mounts;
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
                findMountProblem()
                        .or(() -> findWriteProblem(disksDir))
                        .map(reason -> component(Health.FAILED, reason))
                        .orElseGet(() -> component(Health.HEALTHY, lowSpaceWarning())));
    }

    /**
     * Returns a warning if space is low, or else an empty string. Low space is not a failure,
     * because the VMs can stay on this server.
     */
    private String lowSpaceWarning() {
        var directory = disksDir.toFile();
        return directory.getUsableSpace() < directory.getTotalSpace() / 10
                ? "less than 10% free space (remove orphaned disks with belay vm disks --remove)"
                : "";
    }

    /**
     * Returns why no new data can be written to the directory. Blocks for as long as the disk
     * hangs.
     */
    static Optional<String> findWriteProblem(Path disksDir) {
        try {
            DiskStallDetector.writeProbe(disksDir);
            return findSpaceProblem(disksDir);
        } catch (IOException e) {
            // A copy-on-write file system needs free space even to overwrite the probe.
            return Optional.of(
                    isOutOfSpace(e) ? Component.DISK_FULL : "not writable: " + e.getMessage());
        }
    }

    static boolean isOutOfSpace(IOException e) {
        return String.valueOf(e.getMessage()).contains("No space left on device");
    }

    static Optional<String> findSpaceProblem(Path disksDir) {
        return disksDir.toFile().getUsableSpace() < MIN_FREE_BYTES
                ? Optional.of(Component.DISK_FULL)
                : Optional.empty();
    }

    /**
     * Detects that the disk storage is not mounted. New VM disks would then end up on the root file
     * system.
     */
    private Optional<String> findMountProblem() {
        if (!mounts.expectsMountFor(disksDir)) {
            return Optional.empty();
        }
        // An unreadable mount table is no reason to move VMs.
        return Optional.of(mounts.withCurrentMounts())
                .filter(current -> !current.mounted().isEmpty())
                .flatMap(current -> current.findMissingMount(disksDir))
                .map(mount -> "%s is listed in /etc/fstab but is not mounted".formatted(mount))
                .map(reason ->
                        DiskCopyPaths.hasAnyCopy(disksDir)
                                ? findWriteProblem(disksDir)
                                        .orElse(reason + Component.DISK_BYPASSED)
                                : reason);
    }

    private Component component(Health health, String reason) {
        return new Component(Kind.DISK, disksDir.toString(), health, reason);
    }
}
