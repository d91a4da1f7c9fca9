package dev.belay.decision;

import dev.belay.model.WireName;
import dev.belay.model.DiskKind;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What a server has to expect of a VM's mirrored disks, and what else of that name lies on servers.
 *
 * @param predecessorEpoch the newest epoch of an earlier VM of that name: whatever is as old as that is not
 *     this one's, unless it is heir to it
 * @param hasRun whether its guest has run for certain, so that the disks are there, or lost
 * @param inheritedEpochs the epochs of earlier VMs with whose disks it goes on
 * @param newDiskNames names of disks that it got later, and with which its guest has not run for certain:
 *     those are made where they are not
 * @param orphanedDisks disks that it does not use, the latest first
 * @param inheritance disks of a VM of another name, which it takes over where it first runs
 */
public record DiskHistory(
        @WireName("before") Epoch predecessorEpoch,
        @WireName("ran") boolean hasRun,
        @WireName("heirTo") List<EpochRange> inheritedEpochs,
        @WireName("fresh") List<String> newDiskNames,
        @WireName("kept") List<OrphanedDisks> orphanedDisks,
        @WireName("legacy") Optional<Inheritance> inheritance) {
    /** Of the first VM of its name. */
    public static final DiskHistory NONE = new DiskHistory(Epoch.NONE, false);

    public static final DiskHistory HAS_RUN = new DiskHistory(Epoch.NONE, true);

    /** Older ones are forgotten here; their files stay. */
    private static final int MAX_ORPHANED_ENTRIES = 20;

    /** Epochs after {@code after}, up to {@code upTo}. */
    public record EpochRange(Epoch after, Epoch upTo) {
        boolean contains(Epoch epoch) {
            return epoch.isAfter(after) && !epoch.isAfter(upTo);
        }
    }

    /**
     * @param vm whose disks they were
     * @param epochs its epochs: they began on each server at one of them
     */
    public record Inheritance(VmName vm, @WireName("of") List<EpochRange> epochs) {
        public Inheritance {
            epochs = List.copyOf(epochs);
        }

        public boolean includes(Epoch epoch) {
            return epochs.stream().anyMatch(range -> range.contains(epoch));
        }
    }

    public DiskHistory {
        inheritedEpochs = List.copyOf(inheritedEpochs);
        newDiskNames = List.copyOf(newDiskNames);
        orphanedDisks = orphanedDisks.stream().limit(MAX_ORPHANED_ENTRIES).toList();
    }

    /** With the disks that it was created with, and nothing else. */
    public DiskHistory(Epoch predecessorEpoch, boolean hasRun) {
        this(predecessorEpoch, hasRun, List.of(), List.of(), List.of(), Optional.empty());
    }

    public DiskHistory withRunRecorded() {
        return new DiskHistory(predecessorEpoch, true, inheritedEpochs, List.of(), orphanedDisks, Optional.empty());
    }

    public DiskHistory withDisks(List<String> newNames, List<OrphanedDisks> orphaned) {
        return new DiskHistory(predecessorEpoch, hasRun, inheritedEpochs, newNames, orphaned, inheritance);
    }

    /** Goes on with these disks as if they had always been its own. */
    public DiskHistory inheriting(OrphanedDisks disks) {
        var stillOrphaned = orphanedDisks.stream().filter(orphaned -> !orphaned.equals(disks)).toList();
        return new DiskHistory(predecessorEpoch, true, disks.epochs(), newDiskNames, stillOrphaned, inheritance);
    }

    /** Goes on with those that a VM of another name left. */
    public DiskHistory inheritingFrom(VmName vm, OrphanedDisks disks) {
        return new DiskHistory(
                predecessorEpoch, true, inheritedEpochs, newDiskNames, orphanedDisks, Optional.of(new Inheritance(vm, disks.epochs())));
    }

    /** Whether what began on a server at this epoch is its own. */
    public boolean owns(Epoch creationEpoch) {
        return creationEpoch.isAfter(predecessorEpoch) || inheritedEpochs.stream().anyMatch(range -> range.contains(creationEpoch));
    }

    /** All epochs that were its own until now. */
    public List<EpochRange> ownedEpochs(Epoch latestEpoch) {
        var ranges = new ArrayList<>(inheritedEpochs);
        ranges.add(new EpochRange(predecessorEpoch, latestEpoch));
        return ranges;
    }

    /**
     * Returns the VM without the images it no longer needs: those of mirrored disks that have data
     * and a known size.
     */
    public VmSpec withoutUnneededImages(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                hasRun
                                                && !newDiskNames.contains(disk.name())
                                                && disk.kind() == DiskKind.MIRRORED
                                                && (disk.sizeMiB() > 0 || disk.isFlash())
                                        ? disk.withoutPath()
                                        : disk)
                        .toList());
    }

    /** What a server need not know is left out. */
    public DiskHistory withoutOrphanedDisks() {
        return orphanedDisks.isEmpty() ? this : new DiskHistory(predecessorEpoch, hasRun, inheritedEpochs, newDiskNames, List.of(), inheritance);
    }
}
