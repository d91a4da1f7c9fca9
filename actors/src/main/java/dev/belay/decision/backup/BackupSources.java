package dev.belay.decision.backup;

import dev.belay.model.DiskSpec;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Recognizes disks that are created from a backup, where each image is named after its disk. */
public final class BackupSources {
    private BackupSources() {}

    /** Returns the directories that may be backups, among those with the VM's source images. */
    public static List<String> of(VmSpec spec) {
        return mirrored(spec)
                .filter(disk ->
                        isNamedAfterDisk(disk)
                                || image(disk).matches(".*-\\d{8}-\\d{6}(-\\d+)?/[^/]+"))
                .map(disk -> image(disk).substring(0, image(disk).lastIndexOf('/')))
                .distinct()
                .toList();
    }

    /** Returns the backup that all mirrored disks come from. Attaching one disk is no restore. */
    public static Optional<String> restoredFrom(VmSpec spec) {
        var folders = of(spec);
        return folders.size() == 1 && mirrored(spec).allMatch(BackupSources::isNamedAfterDisk)
                ? Optional.of(folders.getFirst())
                : Optional.empty();
    }

    /** Returns the names of the disks that a backup of this VM contains. */
    public static List<String> diskNames(VmSpec spec) {
        return mirrored(spec).map(DiskSpec::name).toList();
    }

    private static Stream<DiskSpec> mirrored(VmSpec spec) {
        return spec.mirroredDisks().stream().map(spec.disks()::get);
    }

    private static boolean isNamedAfterDisk(DiskSpec disk) {
        return image(disk).endsWith("/" + disk.name() + ".qcow2");
    }

    private static String image(DiskSpec disk) {
        return disk.path().orElse("");
    }
}
