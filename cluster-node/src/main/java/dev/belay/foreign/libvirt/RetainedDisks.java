package dev.belay.foreign.libvirt;

import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.VmInput;
import dev.belay.model.DiskSpec;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The mirrored disks that an earlier adoption of a VM left in Belay.
 *
 * @param vm the name that it had
 * @param originals libvirt's files at that time, which Belay did not update
 */
record RetainedDisks(VmName vm, OrphanedDisks orphanedDisks, List<DiskSpec> originals) {
    static RetainedDisks of(VmName vm, OrphanedDisks orphanedDisks, DomainDefinition formerDefinition) {
        boolean wasMirrored = orphanedDisks.disks().stream().anyMatch(disk -> !disk.isInternal());
        return new RetainedDisks(
                vm,
                orphanedDisks,
                formerDefinition.disks().stream()
                        .filter(disk -> disk.isInternal() || (wasMirrored && !disk.readOnly()))
                        .toList());
    }

    /**
     * Whether the VM names a file that these disks replaced. A release changes all but the TPM's.
     */
    boolean supersedesFilesOf(VmSpec spec) {
        return spec.disks().stream()
                .anyMatch(disk -> indexOfOriginal(disk) >= 0 && (!disk.isTpm() || originals.size() == 1));
    }

    /** Fails unless the VM has a place for each of these disks. */
    void requireAllIn(VmSpec spec) {
        if (originals.size() != orphanedDisks.disks().size()
                || spec.disks().stream().filter(disk -> indexOfOriginal(disk) >= 0).count()
                        != originals.size()) {
            throw diskMismatchError();
        }
    }

    /**
     * Returns the disk that replaced this file. Device names change with the bus, so paths count.
     */
    Optional<DiskSpec> replacementFor(DiskSpec libvirtDisk) {
        return Optional.of(indexOfOriginal(libvirtDisk)).filter(index -> index >= 0).map(orphanedDisks.disks()::get);
    }

    HypervisorException diskMismatchError() {
        return LibvirtJobContext.refusal(
                "The VM's disks differ from %s. Define it from its UUID.removed.xml in /var/lib/libvirt/belay, and omit --mirror."
                        .formatted(description()));
    }

    VmInput.Request createRequest(VmSpec spec) {
        return new VmInput.CreateWithDisks(
                spec, false, Optional.of(orphanedDisks.lastEpoch()), new VmInput.AvailableDisks(vm, List.of(orphanedDisks)));
    }

    String description() {
        return "the disks %s that '%s' left on %s (--with-old-disks=%s)"
                .formatted(
                        orphanedDisks.disks().stream()
                                .map(DiskSpec::name)
                                .collect(Collectors.joining(", ")),
                        vm,
                        orphanedDisks.upToDateServers().stream()
                                .map(ServerName::value)
                                .collect(Collectors.joining(" and ")),
                        orphanedDisks.lastEpoch());
    }

    private int indexOfOriginal(DiskSpec libvirtDisk) {
        return originals.stream().map(DiskSpec::path).toList().indexOf(libvirtDisk.path());
    }
}
