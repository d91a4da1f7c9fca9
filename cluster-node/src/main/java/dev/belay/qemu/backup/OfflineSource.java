package dev.belay.qemu.backup;

import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Reads the disk files of a stopped VM. The files are not locked, so the VM can start at any time.
 * The backup fails if the files change before they have been copied.
 */
public final class OfflineSource implements BackupSource {
    private final Map<DiskSpec, Path> files;
    private final List<SourceDisk> disks;
    private final Map<Path, Map<String, Object>> initialAttributes;
    private final int vmPriority;
    private final Runnable onRelease;
    private final AtomicBoolean released = new AtomicBoolean();

    /**
     * Records the files' attributes, to detect later changes. The caller must ensure that no
     * process has the files open.
     */
    public OfflineSource(Map<DiskSpec, Path> files, int vmPriority, Runnable onRelease)
            throws IOException {
        this.vmPriority = vmPriority;
        this.files = Map.copyOf(files);
        this.onRelease = onRelease;
        this.initialAttributes = readAttributes(files);
        this.disks =
                files.entrySet().stream()
                        .map(entry ->
                                new SourceDisk(
                                        entry.getKey(),
                                        RawDisk.ofFile(entry.getValue()),
                                        DiskChanges.beginOffline(ChangeMap.of(entry.getValue())),
                                        Optional.empty()))
                        .toList();
    }

    private static Map<Path, Map<String, Object>> readAttributes(Map<DiskSpec, Path> files)
            throws IOException {
        var attributes = new HashMap<Path, Map<String, Object>>();
        for (var file : files.values()) {
            if (Files.exists(file)) {
                attributes.put(file, Files.readAttributes(file, "unix:ino,ctime,size"));
            }
        }
        return attributes;
    }

    @Override
    public List<SourceDisk> open(Consumer<String> onUnavailable) {
        return disks;
    }

    @Override
    public void requireUnchanged() {
        if (haveFilesChanged()) {
            throw new HypervisorException(
                    "The VM was started or its disks were modified during the backup. Run the backup again.",
                    false);
        }
    }

    private boolean haveFilesChanged() {
        try {
            return !initialAttributes.equals(readAttributes(files));
        } catch (IOException _) {
            return true;
        }
    }

    @Override
    public int vmPriority() {
        return vmPriority;
    }

    @Override
    public void release() {
        if (!released.getAndSet(true)) {
            onRelease.run();
        }
    }
}
