package dev.belay.qemu.isolated;

import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupImage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The disks from which an isolated guest boots. They do not change until this is closed. */
public interface SavedDisks extends AutoCloseable {
    /**
     * One disk, which is valid until {@code release} is run.
     *
     * @param openPaths every path that QEMU opens for {@code qemuName}
     */
    record Image(
            String qemuName, String format, long bytes, List<Path> openPaths, Runnable release) {}

    Image open(String disk) throws IOException;

    @Override
    default void close() {}

    static SavedDisks of(BackupDirectory backup) {
        return disk -> {
            var name = disk + ".qcow2";
            var image = BackupImage.open(backup.path().resolve(name));
            try {
                long bytes =
                        backup.virtualSizeBytes(name)
                                .orElseThrow(() ->
                                        new IOException(
                                                "Cannot read the size of the disk " + disk));
                return new Image(image.qemuName(), "qcow2", bytes, image.openPaths(), image::close);
            } catch (IOException e) {
                image.close();
                throw e;
            }
        };
    }
}
