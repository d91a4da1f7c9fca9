package dev.belay.decision.backup;

import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Recognizes disks whose source image belongs to a backup. In a backup, each image file is named
 * after its disk.
 */
public final class BackupSources {
    private static final String TIMESTAMPED_DIRECTORY = ".*-\\d{8}-\\d{6}(-\\d+)?";

    /** Means the same as one slash to every program, and to older releases. */
    private static final String MARKED_ROOT = "///";

    private BackupSources() {}

    /**
     * Returns the path by which a restored VM refers to a backup's image. The path itself shows
     * that the image is untrusted, even if the backup was renamed. The files beside the image
     * cannot show that, because whoever replaces the image can also delete them (safety rule 50).
     */
    public static String backupImagePath(String directory, String imageName) {
        var path = directory + "/" + imageName;
        return isBackupImagePath(path) ? path : path.replaceFirst("^/", MARKED_ROOT);
    }

    /** Recognizes every result of {@link #backupImagePath}. */
    public static boolean isBackupImagePath(String path) {
        return path.startsWith(MARKED_ROOT) || path.matches(TIMESTAMPED_DIRECTORY + "/[^/]+");
    }

    /** Returns whether a restore or revert has given the disk its source image. */
    public static boolean isFromBackup(DiskSpec disk) {
        var path = imagePath(disk);
        return disk.kind() == DiskKind.MIRRORED
                && (path.startsWith(MARKED_ROOT)
                        || (isBackupImagePath(path) && isImageNamedAfterDisk(disk)));
    }

    /**
     * Returns the directories of those source images that may belong to a backup: either the image
     * is named after its disk, or the directory's name ends with a timestamp.
     */
    public static List<String> candidateDirectories(VmSpec spec) {
        return mirroredDisks(spec)
                .filter(disk -> isImageNamedAfterDisk(disk) || isBackupImagePath(imagePath(disk)))
                .map(disk ->
                        imagePath(disk)
                                .substring(0, imagePath(disk).lastIndexOf('/'))
                                .replaceFirst("^/+", "/"))
                .distinct()
                .toList();
    }

    /**
     * Returns the backup's directory if all mirrored disks come from the same backup. Attaching a
     * single disk from a backup does not count as a restore.
     */
    public static Optional<String> restoredFrom(VmSpec spec) {
        var directories = candidateDirectories(spec);
        return directories.size() == 1
                        && mirroredDisks(spec).allMatch(BackupSources::isImageNamedAfterDisk)
                ? Optional.of(directories.getFirst())
                : Optional.empty();
    }

    /** Returns the names of the disks that a backup of this VM contains. */
    public static List<String> diskNames(VmSpec spec) {
        return spec.disks().stream().filter(DiskSpec::isBackedUp).map(DiskSpec::name).toList();
    }

    private static Stream<DiskSpec> mirroredDisks(VmSpec spec) {
        return spec.mirroredDiskIndexes().stream().map(spec.disks()::get);
    }

    private static boolean isImageNamedAfterDisk(DiskSpec disk) {
        return imagePath(disk).endsWith("/" + disk.name() + ".qcow2");
    }

    private static String imagePath(DiskSpec disk) {
        return disk.path().orElse("");
    }
}
