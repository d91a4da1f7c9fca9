package dev.belay.qemu.disk;

import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The raw files that {@code vm import} writes, in one directory per import. The VM's first start
 * links them into place, so that the data is neither copied nor stored twice.
 */
public record ImportedDisks(Path root) {
    private static final Logger log = LoggerFactory.getLogger(ImportedDisks.class);

    public static ImportedDisks of(QemuSettings settings) {
        return new ImportedDisks(settings.disksDir().resolve("imports"));
    }

    public static String fileName(VmName vm, DiskSpec disk) {
        return vm.value() + "." + disk.name() + ".raw";
    }

    /** Whether the disk's image was imported for exactly this disk. */
    public boolean contains(VmName vm, DiskSpec disk) {
        return disk.format().equals("raw")
                && disk.path()
                        .map(path -> Path.of(path).normalize())
                        .filter(path -> path.startsWith(root) && path.endsWith(fileName(vm, disk)))
                        .isPresent();
    }

    /** Returns false if the image has to be copied instead. */
    boolean tryLink(VmName vm, DiskSpec disk, Path link) {
        if (!contains(vm, disk)) {
            return false;
        }
        var image = Path.of(disk.path().orElseThrow());
        try {
            // Another link would be the disk of an earlier VM of this name.
            if ((int) Files.getAttribute(image, "unix:nlink") > 1) {
                return false;
            }
            Files.createLink(link, image);
            return true;
        } catch (IOException e) {
            log.info("Cannot link {}, so it will be copied: {}", image, e.toString());
            return false;
        }
    }
}
