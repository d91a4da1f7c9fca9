package dev.belay.qemu.backup;

import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Reads the disk files of a stopped VM. It takes no lock, so a backup never delays a start: the
 * backup fails instead.
 */
public final class OfflineSource implements BackupSource {
    private final Map<String, Path> files;
    private final Map<Path, Map<String, Object>> stamps;
    private final Runnable onRelease;
    private final AtomicBoolean released = new AtomicBoolean();

    /**
     * @param files by disk name; nothing may have them open now
     */
    public OfflineSource(Map<String, Path> files, Runnable onRelease) throws IOException {
        this.files = Map.copyOf(files);
        this.onRelease = onRelease;
        this.stamps = stamps(files);
    }

    private static Map<Path, Map<String, Object>> stamps(Map<String, Path> files)
            throws IOException {
        var stamps = new HashMap<Path, Map<String, Object>>();
        for (var file : files.values()) {
            if (Files.exists(file)) {
                stamps.put(file, Files.readAttributes(file, "unix:ino,ctime,size"));
            }
        }
        return stamps;
    }

    @Override
    public Map<String, String> open(Consumer<String> abort) {
        return files.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, file -> file.getValue().toString()));
    }

    @Override
    public void requireUnchanged() throws IOException {
        if (!stamps.equals(stamps(files))) {
            throw new HypervisorException(
                    "The VM was started or its disks were modified during the backup. Run the backup again.",
                    false);
        }
    }

    @Override
    public void release() {
        if (!released.getAndSet(true)) {
            onRelease.run();
        }
    }
}
