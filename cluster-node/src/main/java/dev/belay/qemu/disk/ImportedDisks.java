package dev.belay.qemu.disk;

import dev.belay.decision.Replication;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.qemu.host.QemuSettings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Locates the raw disk files created by {@code belay vm import}. Each import has its own directory.
 * When the VM first starts, the files are hard-linked into its disk directory, which avoids copying
 * the data.
 */
public record ImportedDisks(Path root) {
    private static final Logger log = LoggerFactory.getLogger(ImportedDisks.class);

    public static ImportedDisks of(QemuSettings settings) {
        return new ImportedDisks(settings.disksDir().resolve("imports"));
    }

    public static String fileName(VmName vm, DiskSpec disk) {
        return vm.value() + "." + disk.name() + ".raw";
    }

    /** Returns whether the disk's image is a file that was imported or taken over for this disk. */
    public boolean contains(VmName vm, DiskSpec disk) {
        return disk.format().equals("raw")
                && disk.path()
                        .map(path -> Path.of(path).normalize())
                        .filter(path ->
                                path.startsWith(root)
                                        && path.endsWith(
                                                Replication.isTakenOverDisk(disk)
                                                        ? disk.name() + ".raw"
                                                        : fileName(vm, disk)))
                        .isPresent();
    }

    /** Hard-links the imported file into place. Returns false if it has to be copied instead. */
    boolean tryLink(VmName vm, DiskSpec disk, Path link) {
        if (!contains(vm, disk)) {
            return false;
        }
        var image = Path.of(disk.path().orElseThrow());
        try {
            // If the file already has a second link, an earlier VM with the same name has used it
            // as a disk. The new VM must get a copy instead.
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
