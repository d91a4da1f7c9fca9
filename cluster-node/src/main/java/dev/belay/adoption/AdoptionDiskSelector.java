package dev.belay.adoption;

import static java.util.stream.Collectors.joining;

import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.libvirt.DomainDefinition;
import dev.belay.qemu.libvirt.LockedDomain;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Chooses the disks for a libvirt domain that Belay is about to adopt (take over). Belay may have
 * retained disks from an earlier adoption ("orphaned" disks). If they are newer than libvirt's
 * files, using those files would boot the VM from outdated data.
 *
 * @param choice the user's choice: {@code original} for libvirt's files, {@code kept} for the
 *     retained disks, or an epoch number to select one of several retained sets
 */
record AdoptionDiskSelector(LibvirtJobContext context, Optional<String> choice) {
    /** Returns the retained disks to use, or empty to use libvirt's files. This method blocks. */
    Optional<RetainedDisks> resolve(LockedDomain domain, VmSpec spec) {
        var definition = DomainDefinition.of(spec);
        if (domain.isAdopted()) {
            throw LibvirtJobContext.refusal(
                    "The VM has just left Belay, which is about to remove its definition. Wait for that, then run: virsh define /var/lib/libvirt/belay/%s.removed.xml."
                            .formatted(definition.uuid()));
        }
        if (choice.equals(Optional.of("original"))) {
            return Optional.empty();
        }
        var removedDefinition = domain.removedDefinition();
        // Fall back to the VM's current name, because Belay 0.3.0 did not record the names under
        // which a domain was adopted.
        var formerNames =
                domain.formerNames().isEmpty() ? List.of(spec.name()) : domain.formerNames();
        var candidates = new ArrayList<RetainedDisks>();
        for (var name : formerNames) {
            context.orphanedDiskLookup().apply(name).orphanedDisks().stream()
                    .filter(orphanedDisks -> !orphanedDisks.detached())
                    .forEach(orphanedDisks ->
                            candidates.add(
                                    RetainedDisks.of(
                                            name,
                                            orphanedDisks,
                                            removedDefinition.orElse(definition))));
        }
        if (choice.isPresent()) {
            var selectedDisks = select(candidates, choice.get());
            selectedDisks.requireMatchingDisksIn(spec);
            return Optional.of(selectedDisks);
        }
        if (removedDefinition.isPresent()
                && candidates.stream().anyMatch(disks -> disks.supersedesFilesOf(spec))) {
            throw LibvirtJobContext.refusal(
                    "The VM's files lack everything that it wrote while it was adopted. Continue with %s, or go back to the old data with --with-original-disks."
                            .formatted(describe(candidates)));
        }
        if (!candidates.isEmpty()) {
            context.warn(
                    "The VM will use the data in its libvirt files, not %s. See: belay vm disks"
                            .formatted(describe(candidates)));
        }
        return Optional.empty();
    }

    private RetainedDisks select(List<RetainedDisks> candidates, String selector) {
        var matches =
                candidates.stream()
                        .filter(disks ->
                                selector.equals("kept")
                                        || selector.equals(
                                                disks.orphanedDisks().lastEpoch().toString()))
                        .toList();
        if (matches.size() != 1) {
            throw LibvirtJobContext.refusal(
                    candidates.isEmpty()
                            ? "Belay has no disks from an earlier adoption of this VM. Omit --with-old-disks, or give its former name with --name."
                            : "Select " + describe(candidates) + ".");
        }
        var selectedDisks = matches.getFirst();
        if (context.hasVm(selectedDisks.vm())) {
            throw LibvirtJobContext.refusal(
                    "The disks are kept under the name '%s', which another VM now uses. Delete that VM first; its own disks are kept."
                            .formatted(selectedDisks.vm()));
        }
        return selectedDisks;
    }

    private static String describe(List<RetainedDisks> candidates) {
        return candidates.stream().map(RetainedDisks::description).collect(joining(" or "));
    }
}
