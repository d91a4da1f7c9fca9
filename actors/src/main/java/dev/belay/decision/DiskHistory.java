package dev.belay.decision;

import dev.belay.model.Epoch;
import dev.belay.model.Since;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Records which mirrored disk files belong to a VM and whether they must already exist. VM names
 * can be reused, so files are attributed to a VM by the {@link Epoch} in which they were created.
 * The epoch is a counter that increases with each start, and continues across VMs with the same
 * name.
 *
 * @param predecessorEpoch the latest epoch of an earlier VM with this name. Files from that epoch
 *     or before belong to this VM only if it inherited them
 * @param hasVmRun whether the guest has definitely run, in which case a missing disk means data
 *     loss
 * @param inheritedEpochs the epochs of earlier VMs whose disks this VM inherited
 * @param newDiskNames recently added disks, which the guest may not have used yet. They are created
 *     if they are missing
 * @param orphanedDisks unused disks that are stored under this VM's name, latest first
 * @param inheritance the disks to take over from a VM with another name, if it was renamed before
 *     cluster version 5. Only the server where this VM first runs moves its copy
 * @param expectedCopy only in messages to a server: what the cluster log knows about its copy
 * @param formerNames where servers may still store the disks, latest first
 */
public record DiskHistory(
        @WireName("before") Epoch predecessorEpoch,
        @WireName("ran") boolean hasVmRun,
        @WireName("heirTo") List<EpochRange> inheritedEpochs,
        @WireName("fresh") List<String> newDiskNames,
        @WireName("kept") List<OrphanedDisks> orphanedDisks,
        @WireName("legacy") Optional<Inheritance> inheritance,
        @Since(5) ExpectedCopy expectedCopy,
        @Since(5) List<FormerName> formerNames) {
    /** The history of a new VM whose name was never used before. */
    public static final DiskHistory NONE = new DiskHistory(Epoch.NONE, false);

    public static final DiskHistory HAS_RUN = new DiskHistory(Epoch.NONE, true);

    /** Entries beyond this limit are dropped from the history, but their files are not deleted. */
    private static final int MAX_ORPHANED_ENTRIES = 20;

    /** Once the VM has run, only outdated copies have former names. */
    private static final int MAX_NAMES_OF_OUTDATED_COPIES = 20;

    /** The epochs from {@code after} (exclusive) to {@code upTo} (inclusive). */
    public record EpochRange(Epoch after, Epoch upTo) {
        boolean contains(Epoch epoch) {
            return epoch.isAfter(after) && !epoch.isAfter(upTo);
        }
    }

    /**
     * Disks to take over from a VM with another name.
     *
     * @param vm the previous owner
     * @param epochs the previous owner's epochs; each server's copy was created in one of them
     */
    public record Inheritance(VmName vm, @WireName("of") List<EpochRange> epochs) {
        public Inheritance {
            epochs = List.copyOf(epochs);
        }

        public boolean includesEpoch(Epoch epoch) {
            return epochs.stream().anyMatch(range -> range.contains(epoch));
        }
    }

    public DiskHistory {
        inheritedEpochs = List.copyOf(inheritedEpochs);
        newDiskNames = List.copyOf(newDiskNames);
        formerNames = List.copyOf(formerNames);
        orphanedDisks = orphanedDisks.stream().limit(MAX_ORPHANED_ENTRIES).toList();
    }

    public DiskHistory(
            Epoch predecessorEpoch,
            boolean hasVmRun,
            List<EpochRange> inheritedEpochs,
            List<String> newDiskNames,
            List<OrphanedDisks> orphanedDisks,
            Optional<Inheritance> inheritance) {
        this(
                predecessorEpoch,
                hasVmRun,
                inheritedEpochs,
                newDiskNames,
                orphanedDisks,
                inheritance,
                ExpectedCopy.UNKNOWN,
                List.of());
    }

    public DiskHistory(Epoch predecessorEpoch, boolean hasVmRun) {
        this(predecessorEpoch, hasVmRun, List.of(), List.of(), List.of(), Optional.empty());
    }

    public DiskHistory markedAsHavingRun() {
        return new DiskHistory(
                        predecessorEpoch,
                        true,
                        inheritedEpochs,
                        List.of(),
                        orphanedDisks,
                        Optional.empty())
                .withFormerNames(formerNames.stream().limit(MAX_NAMES_OF_OUTDATED_COPIES).toList());
    }

    public DiskHistory withFormerNames(List<FormerName> names) {
        return new DiskHistory(
                predecessorEpoch,
                hasVmRun,
                inheritedEpochs,
                newDiskNames,
                orphanedDisks,
                inheritance,
                expectedCopy,
                names);
    }

    public DiskHistory withNewAndOrphanedDisks(
            List<String> newNames, List<OrphanedDisks> orphaned) {
        return new DiskHistory(
                        predecessorEpoch,
                        hasVmRun,
                        inheritedEpochs,
                        newNames,
                        orphaned,
                        inheritance)
                .withFormerNames(formerNames);
    }

    /** Takes over disks that an earlier VM with the same name left behind. */
    public DiskHistory withInheritedDisks(OrphanedDisks disks) {
        var stillOrphaned =
                orphanedDisks.stream().filter(orphaned -> !orphaned.equals(disks)).toList();
        return new DiskHistory(
                        predecessorEpoch,
                        true,
                        disks.epochs(),
                        newDiskNames,
                        stillOrphaned,
                        inheritance)
                .withFormerNames(disks.formerNames());
    }

    /** Takes over disks that a VM with another name left behind. */
    public DiskHistory withDisksInheritedFrom(VmName vm, OrphanedDisks disks) {
        return new DiskHistory(
                predecessorEpoch,
                true,
                inheritedEpochs,
                newDiskNames,
                orphanedDisks,
                Optional.of(new Inheritance(vm, disks.epochs())));
    }

    /** Returns whether a disk copy that was created in the given epoch belongs to this VM. */
    public boolean ownsDisksOfEpoch(Epoch creationEpoch) {
        return creationEpoch.isAfter(predecessorEpoch)
                || inheritedEpochs.stream().anyMatch(range -> range.contains(creationEpoch));
    }

    /**
     * Returns the VM's own epoch for a copy under one of its former names, if it owns that copy.
     */
    public Optional<Epoch> ownEpochOf(VmName storedName, Epoch firstEpoch) {
        return formerNames.stream()
                .flatMap(name -> name.translate(storedName, firstEpoch).stream())
                .filter(this::ownsDisksOfEpoch)
                .findFirst();
    }

    public List<EpochRange> ownedEpochs(Epoch latestEpoch) {
        var ranges = new ArrayList<>(inheritedEpochs);
        ranges.add(new EpochRange(predecessorEpoch, latestEpoch));
        return ranges;
    }

    /**
     * Returns the spec without the base images that are no longer needed. A mirrored disk needs no
     * base image once it has data and a known size.
     */
    public VmSpec withoutUnneededImages(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                hasVmRun
                                                && !newDiskNames.contains(disk.name())
                                                && disk.kind() == DiskKind.MIRRORED
                                                && (disk.sizeMiB() > 0
                                                        || disk.isUefiVariableStore())
                                        ? disk.withoutPath()
                                        : disk)
                        .toList());
    }

    /** Adds what is expected of a server's copy, and omits the orphaned disks. */
    public DiskHistory forServer(ExpectedCopy expected) {
        return new DiskHistory(
                predecessorEpoch,
                hasVmRun,
                inheritedEpochs,
                newDiskNames,
                List.of(),
                inheritance,
                expected,
                formerNames);
    }
}
