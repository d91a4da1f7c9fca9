package dev.belay.feature.vm;

import dev.belay.decision.Replication;
import dev.belay.decision.backup.BackupSources;
import dev.belay.http.ProblemException;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.function.Predicate;

/**
 * Keeps a VM's file from undoing a revert, restore or takeover. Those change where a disk's data
 * came from, which the file does not know.
 */
final class RestoredDisks {
    private RestoredDisks() {}

    /** Returns the requested specification, with each restored disk's source as it is now. */
    static VmSpec keepIn(VmSpec requested, VmSpec current) {
        return requested.withDisks(
                requested.disks().stream()
                        .map(disk ->
                                current.disks().stream()
                                        .filter(existing ->
                                                existing.name().equals(disk.name())
                                                        && existing.kind() == disk.kind())
                                        .findFirst()
                                        .map(existing -> keep(disk, existing))
                                        .orElse(disk))
                        .toList());
    }

    private static DiskSpec keep(DiskSpec requested, DiskSpec existing) {

        if (!(BackupSources.isFromBackup(existing) || Replication.isTakenOverDisk(existing))
                || BackupSources.isFromBackup(requested)) {
            return requested;
        }
        return requested
                .withPath(existing.path().orElseThrow())
                .withFormat(existing.format())
                .withSizeMiB(requested.sizeMiB() == 0 ? existing.sizeMiB() : requested.sizeMiB());
    }

    /**
     * Throws if a change would return to a disk that a revert has replaced. A file that predates
     * the revert asks for that, and the VM would silently get other data.
     */
    static void rejectReturnToReplacedDisks(
            VmSpec requested, VmSpec current, List<DiskSpec> replaced, boolean canUndo) {
        for (var disk : requested.disks()) {
            Predicate<DiskSpec> hasName = other -> other.name().equals(disk.name());
            if (replaced.stream().filter(hasName).anyMatch(disk::isInSamePlaceAs)
                    && current.disks().stream()
                            .filter(hasName)
                            .anyMatch(existing -> !existing.isInSamePlaceAs(disk))) {
                throw ProblemException.conflict(
                        "A revert or restore has put the disk '%s' in another place, so this change would discard its data.%s"
                                .formatted(disk.name(), VmResource.NOTHING_CHANGED),
                        "Copy the disk's new settings from belay vm show %s -o yaml."
                                        .formatted(current.name())
                                + (canUndo
                                        ? " To undo the revert, stop the VM and run: belay vm revert %s --undo"
                                                .formatted(current.name())
                                        : ""));
            }
        }
    }
}
