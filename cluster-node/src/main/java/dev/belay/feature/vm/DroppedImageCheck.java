package dev.belay.feature.vm;

import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.vm.state.Vm;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.DiskFile;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Checks a new VM specification that gives an explicit size for a disk instead of the image from
 * which the disk was created. The disk's actual size is then known only from its files. A size
 * below the actual size is rejected, because the disk could not be fully copied to another server.
 */
final class DroppedImageCheck {
    private DroppedImageCheck() {}

    /**
     * Returns the mirrored disks that a new specification of the VM may reuse. The result includes
     * both attached and detached disks, despite the name {@link OrphanedDisks}.
     */
    static List<OrphanedDisks> reusableDisks(Vm vm) {
        var attachedDisks =
                new OrphanedDisks(
                        vm.spec().mirroredDiskIndexes().stream()
                                .map(vm.spec().disks()::get)
                                .toList(),
                        vm.upToDateServers(),
                        vm.diskHistory().ownedEpochs(vm.epoch()),
                        false);
        return Stream.concat(
                        Stream.of(attachedDisks),
                        vm.diskHistory().orphanedDisks().stream().filter(OrphanedDisks::detached))
                .toList();
    }

    static boolean dropsAnyImage(VmSpec desiredSpec, List<OrphanedDisks> existingDisks) {
        return existingDisks.stream()
                .filter(diskSet -> !diskSet.upToDateServers().isEmpty())
                .flatMap(diskSet -> diskSet.disks().stream())
                .anyMatch(oldDisk ->
                        desiredSpec.disks().stream()
                                .anyMatch(newDisk -> dropsImage(oldDisk, newDisk)));
    }

    private static boolean dropsImage(DiskSpec oldDisk, DiskSpec newDisk) {
        return newDisk.kind() == DiskKind.MIRRORED
                && newDisk.name().equals(oldDisk.name())
                && oldDisk.path().isPresent()
                && newDisk.path().isEmpty();
    }

    /**
     * Throws if the specification drops a disk's image and gives a size below the disk's actual
     * size.
     *
     * @param vm the VM under whose name the files are stored
     */
    static void rejectShrinking(
            VmSpec desiredSpec,
            VmName vm,
            List<OrphanedDisks> existingDisks,
            Map<ServerName, List<DiskFile>> files) {
        for (var diskSet : existingDisks) {
            for (var oldDisk : diskSet.disks()) {
                desiredSpec.disks().stream()
                        .filter(newDisk ->
                                !diskSet.upToDateServers().isEmpty()
                                        && dropsImage(oldDisk, newDisk))
                        .forEach(newDisk -> requireAtLeastActualSize(newDisk, vm, diskSet, files));
            }
        }
    }

    private static void requireAtLeastActualSize(
            DiskSpec newDisk,
            VmName vm,
            OrphanedDisks diskSet,
            Map<ServerName, List<DiskFile>> files) {
        int actualSizeMiB =
                diskSet.upToDateServers().stream()
                        .flatMap(server -> files.getOrDefault(server, List.of()).stream())
                        .filter(file -> file.vm().equals(vm) && file.disk().equals(newDisk.name()))
                        .filter(file -> DiskFileView.containsFile(diskSet, file))
                        .mapToInt(DiskFile::sizeMiB)
                        .max()
                        .orElseThrow(() ->
                                refusal(
                                        "Cannot determine the size of disk '%s': no server with an up-to-date copy has reported it."
                                                .formatted(newDisk.name()),
                                        "Keep the image in the specification, or try again once the disk appears in 'belay vm disks'."));
        if (newDisk.sizeMiB() < actualSizeMiB) {
            throw refusal(
                    "Disk '%s' is %d MiB and cannot be shrunk because it contains data."
                            .formatted(newDisk.name(), actualSizeMiB),
                    "Replace the image with sizeMiB: %d or more.".formatted(actualSizeMiB));
        }
    }

    private static ProblemException refusal(String reason, String hint) {
        return ProblemException.conflict(reason + " Nothing was changed.", hint);
    }
}
