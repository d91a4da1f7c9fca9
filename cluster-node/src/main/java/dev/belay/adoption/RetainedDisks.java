package dev.belay.adoption;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.VmInput;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;

/**
 * The disk copies that remain from an earlier adoption of a libvirt domain. An adoption is a period
 * in which Belay manages the domain.
 *
 * @param vm the VM's name during that adoption
 * @param orphanedDisks the cluster's record of these copies
 * @param originals the libvirt disks from which the copies were made, in the same order. The
 *     originals lack everything that the VM wrote after they were copied.
 */
record RetainedDisks(VmName vm, OrphanedDisks orphanedDisks, List<DiskSpec> originals) {
    static RetainedDisks of(
            VmName vm, OrphanedDisks orphanedDisks, DomainDefinition formerDefinition) {
        boolean wasMirrored =
                orphanedDisks.disks().stream().anyMatch(disk -> !disk.isFirmwareStorage());
        return new RetainedDisks(
                vm,
                orphanedDisks,
                formerDefinition.disks().stream()
                        .filter(disk ->
                                disk.isFirmwareStorage() || (wasMirrored && !disk.readOnly()))
                        .toList());
    }

    /**
     * Returns whether the spec uses one of the outdated original files.
     *
     * <p>Comparing paths is enough, because up-to-date disks get new paths when Belay hands a VM
     * back to libvirt. The TPM file always keeps its path, so it counts only if no other disk was
     * retained.
     */
    boolean supersedesFilesOf(VmSpec spec) {
        return spec.disks().stream()
                .anyMatch(disk ->
                        indexOfOriginal(disk) >= 0 && (!disk.isTpm() || originals.size() == 1));
    }

    void requireMatchingDisksIn(VmSpec spec) {
        if (originals.size() != orphanedDisks.disks().size()
                || spec.disks().stream().filter(disk -> indexOfOriginal(disk) >= 0).count()
                        != originals.size()) {
            throw diskMismatchError();
        }
    }

    /**
     * Returns the retained copy of a libvirt disk. Disks are matched by path, because a device name
     * such as {@code vda} changes when the disk moves to another bus.
     */
    Optional<DiskSpec> replacementFor(DiskSpec libvirtDisk) {
        return Optional.of(indexOfOriginal(libvirtDisk))
                .filter(index -> index >= 0)
                .map(orphanedDisks.disks()::get);
    }

    HypervisorException diskMismatchError() {
        return LibvirtJobContext.refusal(
                "The VM's disks differ from %s. Define the VM in libvirt from its UUID.removed.xml in /var/lib/libvirt/belay, and omit --mirror."
                        .formatted(description()));
    }

    VmInput.Request vmCreationRequest(VmSpec spec) {
        return new VmInput.CreateWithDisks(
                spec,
                false,
                Optional.of(orphanedDisks.lastEpoch()),
                new VmInput.AvailableDisks(vm, List.of(orphanedDisks)));
    }

    String description() {
        return "the disks %s that '%s' left on %s (--with-old-disks=%s)"
                .formatted(
                        orphanedDisks.disks().stream().map(DiskSpec::name).collect(joining(", ")),
                        vm,
                        orphanedDisks.upToDateServers().stream()
                                .map(ServerName::value)
                                .collect(joining(" and ")),
                        orphanedDisks.lastEpoch());
    }

    private int indexOfOriginal(DiskSpec libvirtDisk) {
        return originals.stream().map(DiskSpec::path).toList().indexOf(libvirtDisk.path());
    }
}
