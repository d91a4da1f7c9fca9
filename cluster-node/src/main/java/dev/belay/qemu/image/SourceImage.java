package dev.belay.qemu.image;

import dev.belay.backup.BackupImage;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The image of a disk, opened for reading. If it belongs to a backup, qemu-img can read nothing but
 * that backup's chain (safety rule 50). Any other image is the operator's own, and is used as it
 * is.
 */
public final class SourceImage implements AutoCloseable {
    private final String path;
    private final Optional<BackupImage> backup;

    private SourceImage(String path, Optional<BackupImage> backup) {
        this.path = path;
        this.backup = backup;
    }

    /** Throws if the image belongs to a backup and is refused. This method blocks. */
    public static SourceImage open(DiskSpec disk, String path) {
        return disk.kind() == DiskKind.MIRRORED
                        && disk.format().equals("qcow2")
                        && BackupImage.isInBackup(path)
                ? openBackup(Path.of(path))
                : new SourceImage(path, Optional.empty());
    }

    /** Like {@link #open}, for an image that is known to belong to a backup. */
    public static SourceImage openBackup(Path image) {
        try {
            return new SourceImage(image.toString(), Optional.of(BackupImage.open(image)));
        } catch (IOException e) {
            var directory = Tool.shellQuote(image.resolveSibling("").toString());
            throw new HypervisorException(
                    "The backup in %s cannot be used: %s. Choose another backup. If the image is not from a backup, move it to another directory."
                            .formatted(directory, e.getMessage()),
                    true);
        }
    }

    /** Returns what to pass to qemu-img. */
    public String qemuName() {
        return backup.map(BackupImage::qemuName).orElse(path);
    }

    public Path file() {
        return backupLayers().stream()
                .findFirst()
                .map(BackupImage.Layer::file)
                .orElse(Path.of(path));
    }

    /** Returns an empty list unless the image belongs to a backup. */
    List<BackupImage.Layer> backupLayers() {
        return backup.map(BackupImage::layers).orElse(List.of());
    }

    @Override
    public void close() {
        backup.ifPresent(BackupImage::close);
    }
}
