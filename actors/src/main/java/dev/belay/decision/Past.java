package dev.belay.decision;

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
 * @param before the newest epoch of an earlier VM of that name: whatever is as old as that is not
 *     this one's, unless it is heir to it
 * @param ran whether its guest has run for certain, so that the disks are there, or lost
 * @param heirTo the epochs of earlier VMs with whose disks it goes on
 * @param fresh names of disks that it got later, and with which its guest has not run for certain:
 *     those are made where they are not
 * @param kept disks that it does not use, the latest first
 * @param legacy disks of a VM of another name, which it takes over where it first runs
 */
public record Past(
        Epoch before,
        boolean ran,
        List<Span> heirTo,
        List<String> fresh,
        List<Remains> kept,
        Optional<Legacy> legacy) {
    /** Of the first VM of its name. */
    public static final Past NONE = new Past(Epoch.NONE, false);

    public static final Past RAN = new Past(Epoch.NONE, true);

    /** Older ones are forgotten here; their files stay. */
    private static final int MOST_KEPT = 20;

    /** Epochs after {@code after}, up to {@code upTo}. */
    public record Span(Epoch after, Epoch upTo) {
        boolean contains(Epoch epoch) {
            return epoch.isAfter(after) && !epoch.isAfter(upTo);
        }
    }

    /**
     * @param vm whose disks they were
     * @param of its epochs: they began on each server at one of them
     */
    public record Legacy(VmName vm, List<Span> of) {
        public Legacy {
            of = List.copyOf(of);
        }

        public boolean began(Epoch epoch) {
            return of.stream().anyMatch(span -> span.contains(epoch));
        }
    }

    public Past {
        heirTo = List.copyOf(heirTo);
        fresh = List.copyOf(fresh);
        kept = kept.stream().limit(MOST_KEPT).toList();
    }

    /** With the disks that it was created with, and nothing else. */
    public Past(Epoch before, boolean ran) {
        this(before, ran, List.of(), List.of(), List.of(), Optional.empty());
    }

    public Past thatRan() {
        return new Past(before, true, heirTo, List.of(), kept, Optional.empty());
    }

    public Past with(List<String> made, List<Remains> unused) {
        return new Past(before, ran, heirTo, made, unused, legacy);
    }

    /** Goes on with these disks as if they had always been its own. */
    public Past heirTo(Remains remains) {
        var others = kept.stream().filter(one -> !one.equals(remains)).toList();
        return new Past(before, true, remains.of(), fresh, others, legacy);
    }

    /** Goes on with those that a VM of another name left. */
    public Past heirTo(VmName vm, Remains remains) {
        return new Past(
                before, true, heirTo, fresh, kept, Optional.of(new Legacy(vm, remains.of())));
    }

    /** Whether what began on a server at this epoch is its own. */
    public boolean owns(Epoch began) {
        return began.isAfter(before) || heirTo.stream().anyMatch(span -> span.contains(began));
    }

    /** All epochs that were its own until now. */
    public List<Span> own(Epoch newest) {
        var all = new ArrayList<>(heirTo);
        all.add(new Span(before, newest));
        return all;
    }

    /**
     * Returns the VM without the images it no longer needs: those of mirrored disks that have data
     * and a known size.
     */
    public VmSpec withoutSpentImages(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                ran
                                                && !fresh.contains(disk.name())
                                                && disk.kind() == DiskKind.MIRRORED
                                                && (disk.sizeMiB() > 0 || disk.isFlash())
                                        ? disk.withoutPath()
                                        : disk)
                        .toList());
    }

    /** What a server need not know is left out. */
    public Past told() {
        return kept.isEmpty() ? this : new Past(before, ran, heirTo, fresh, List.of(), legacy);
    }
}
