package dev.belay.foreign.libvirt;

import dev.belay.model.VmSpec;
import dev.belay.qemu.libvirt.Definition;
import dev.belay.qemu.libvirt.Domain;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * Keeps a second adoption from silently booting the data of the first one. Blocks.
 *
 * @param choice {@code original}, {@code kept}, or the last epoch of the kept disks
 */
record DiskChoice(Job job, Optional<String> choice) {
    /** Returns the disks to continue with, or nothing for libvirt's files. */
    Optional<EarlierDisks> resolve(Domain domain, VmSpec spec) {
        var definition = Definition.of(spec);
        if (domain.isAdopted()) {
            throw Job.refusal(
                    "The VM has just left Belay, which is about to remove its definition. Wait for that, then run: virsh define /var/lib/libvirt/belay/%s.removed.xml."
                            .formatted(definition.uuid()));
        }
        if (choice.equals(Optional.of("original"))) {
            return Optional.empty();
        }
        var removed = domain.removed();
        // Belay 0.3.0 did not record the names.
        var names = domain.formerNames().isEmpty() ? List.of(spec.name()) : domain.formerNames();
        var found = new ArrayList<EarlierDisks>();
        for (var name : names) {
            job.orphanedDisks().apply(name).remains().stream()
                    .filter(remains -> !remains.taken())
                    .forEach(remains ->
                            found.add(EarlierDisks.of(name, remains, removed.orElse(definition))));
        }
        if (choice.isPresent()) {
            var chosen = select(found, choice.get());
            chosen.requireAllIn(spec);
            return Optional.of(chosen);
        }
        if (removed.isPresent() && found.stream().anyMatch(disks -> disks.supersede(spec))) {
            throw Job.refusal(
                    "The VM's files lack everything that it wrote while it was adopted. Continue with %s, or go back to the old data with --with-original-disks."
                            .formatted(describe(found)));
        }
        if (!found.isEmpty()) {
            job.warn(
                    "The VM gets the data in its libvirt files, not %s. See: belay vm disks"
                            .formatted(describe(found)));
        }
        return Optional.empty();
    }

    private EarlierDisks select(List<EarlierDisks> found, String wanted) {
        var matches =
                found.stream()
                        .filter(disks ->
                                wanted.equals("kept")
                                        || wanted.equals(disks.remains().last().toString()))
                        .toList();
        if (matches.size() != 1) {
            throw Job.refusal(
                    found.isEmpty()
                            ? "Belay has no disks from an earlier adoption of this VM. Omit --with-old-disks, or give its former name with --name."
                            : "Select " + describe(found) + ".");
        }
        var chosen = matches.getFirst();
        if (job.hasVm(chosen.vm())) {
            throw Job.refusal(
                    "The disks are kept under the name '%s', which another VM has now. Delete that VM first; its own disks are kept."
                            .formatted(chosen.vm()));
        }
        return chosen;
    }

    private static String describe(List<EarlierDisks> found) {
        return found.stream().map(EarlierDisks::description).collect(Collectors.joining(" or "));
    }
}
