package dev.belay.qemu.storage;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * The shared disks that this server may have to open. The node keeps their paths in a file, because
 * {@code belay doctor} has no credentials for the API.
 */
public record CheckedDisks(QemuSettings settings) {
    private Path file() {
        return settings.runDir().resolve("shared-disks");
    }

    public void save(Collection<String> paths) throws IOException {
        Files.createDirectories(settings.runDir());
        DurableFile.write(file(), String.join("\n", paths));
    }

    public List<DiskSpec> list() {
        try {
            return Files.readAllLines(file()).stream()
                    .filter(path -> DiskLocation.parse(path).isPresent())
                    .map(path ->
                            new DiskSpec("shared", DiskKind.SHARED, Optional.of(path), "raw", 0))
                    .toList();
        } catch (IOException _) {
            return List.of();
        }
    }
}
