package dev.belay.foreign.libvirt;

import dev.belay.decision.Remains;
import dev.belay.decision.VmInput;
import dev.belay.model.DiskSpec;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.libvirt.Definition;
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
record EarlierDisks(VmName vm, Remains remains, List<DiskSpec> originals) {
    static EarlierDisks of(VmName vm, Remains remains, Definition removed) {
        boolean wasMirrored = remains.disks().stream().anyMatch(disk -> !disk.isInternal());
        return new EarlierDisks(
                vm,
                remains,
                removed.disks().stream()
                        .filter(disk -> disk.isInternal() || (wasMirrored && !disk.readOnly()))
                        .toList());
    }

    /**
     * Whether the VM names a file that these disks replaced. A release changes all but the TPM's.
     */
    boolean supersede(VmSpec spec) {
        return spec.disks().stream()
                .anyMatch(disk -> indexOf(disk) >= 0 && (!disk.isTpm() || originals.size() == 1));
    }

    /** Fails unless the VM has a place for each of these disks. */
    void requireAllIn(VmSpec spec) {
        if (originals.size() != remains.disks().size()
                || spec.disks().stream().filter(disk -> indexOf(disk) >= 0).count()
                        != originals.size()) {
            throw otherDisks();
        }
    }

    /**
     * Returns the disk that replaced this file. Device names change with the bus, so paths count.
     */
    Optional<DiskSpec> replacing(DiskSpec file) {
        return Optional.of(indexOf(file)).filter(k -> k >= 0).map(remains.disks()::get);
    }

    HypervisorException otherDisks() {
        return Job.refusal(
                "The VM's disks differ from %s. Define it from its UUID.removed.xml in /var/lib/libvirt/belay, and omit --mirror."
                        .formatted(description()));
    }

    VmInput.Request create(VmSpec spec) {
        return new VmInput.CreateWithDisks(
                spec, false, Optional.of(remains.last()), new VmInput.Left(vm, List.of(remains)));
    }

    String description() {
        return "the disks %s that '%s' left on %s (--with-old-disks=%s)"
                .formatted(
                        remains.disks().stream()
                                .map(DiskSpec::name)
                                .collect(Collectors.joining(", ")),
                        vm,
                        remains.newest().stream()
                                .map(ServerName::value)
                                .collect(Collectors.joining(" and ")),
                        remains.last());
    }

    private int indexOf(DiskSpec file) {
        return originals.stream().map(DiskSpec::path).toList().indexOf(file.path());
    }
}
