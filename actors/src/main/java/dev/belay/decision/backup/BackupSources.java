package dev.belay.decision.backup;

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
    private BackupSources() {}

    /**
     * Returns the directories of those source images that may belong to a backup: either the image
     * is named after its disk, or the directory's name ends with a timestamp.
     */
    public static List<String> candidateDirectories(VmSpec spec) {
        return mirroredDisks(spec)
                .filter(disk ->
                        isImageNamedAfterDisk(disk)
                                || imagePath(disk).matches(".*-\\d{8}-\\d{6}(-\\d+)?/[^/]+"))
                .map(disk -> imagePath(disk).substring(0, imagePath(disk).lastIndexOf('/')))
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
