package dev.belay.qemu.backup;

import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.qemu.disk.ImageDependencies;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.storage.DiskStorage;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Adds the shared disks of a stopped VM to its mirrored ones. Any server may start the VM
 * meanwhile, so the backup counts only if the storage shows no new writer at its end.
 */
public final class OfflineSharedSource implements BackupSource {
    private static final Duration RELEASE_TIME = Duration.ofSeconds(4);
    private static final long POLL_MILLIS = 300;

    private final QemuSettings settings;
    private final List<DiskSpec> disks;
    private final BackupSource mirroredDisks;
    private volatile List<String> initialStamps = List.of();

    public OfflineSharedSource(QemuSettings settings, VmSpec spec, BackupSource mirroredDisks) {
        this.settings = settings;
        this.disks = spec.writableSharedDisks();
        this.mirroredDisks = mirroredDisks;
    }

    @Override
    public List<SourceDisk> open(Consumer<String> onUnavailable) throws IOException {
        // A VM that has just stopped releases its disks in the background.
        Await.until(RELEASE_TIME, POLL_MILLIS, this::areDisksReleased);
        initialStamps = readStamps();
        var sources = new ArrayList<>(mirroredDisks.open(onUnavailable));
        for (var disk : disks) {
            // The backup runs as root, and must not follow a header into the node's own files.
            var _ = ImageDependencies.of(settings, disk);
            var storage = DiskStorage.of(settings, disk);
            storage.findMissingMount()
                    .or(storage::findWriter)
                    .ifPresent(reason -> {
                        throw new HypervisorException(
                                "Disk '%s' cannot be read. %s".formatted(disk.name(), reason),
                                false);
                    });
            sources.add(
                    new SourceDisk(
                            disk,
                            RawDisk.ofShared(storage, disk.format()),
                            Optional.empty(),
                            Optional.empty()));
        }
        return sources;
    }

    private boolean areDisksReleased() {
        return disks.stream()
                .allMatch(disk -> DiskStorage.of(settings, disk).findWriter().isEmpty());
    }

    private List<String> readStamps() throws IOException {
        var stamps = new ArrayList<String>();
        for (var disk : disks) {
            stamps.add(DiskStorage.of(settings, disk).writerStamp());
        }
        return stamps;
    }

    @Override
    public void requireUnchanged() {
        mirroredDisks.requireUnchanged();
    }

    @Override
    public void confirmUnchanged() throws IOException {
        if (!readStamps().equals(initialStamps)) {
            throw new HypervisorException(
                    "The VM was started or its disks were modified during the backup. Run the backup again.",
                    false);
        }
    }

    @Override
    public int vmPriority() {
        return mirroredDisks.vmPriority();
    }

    @Override
    public void release() {
        mirroredDisks.release();
    }
}
