package dev.belay.cluster;

import dev.belay.decision.vm.state.Vm;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Remembers what the undo of each VM's revert returns to. This class is not thread-safe. */
final class RevertHistory {
    private static final int MAX_REPLACED_DISKS = 100;

    private final Map<VmName, Vm> vmsBeforeRevert = new HashMap<>();

    /** Oldest first, because the first ones are those that the VM's file still names. */
    private final Map<VmName, List<DiskSpec>> replacedDisks = new HashMap<>();

    /** The VMs whose disks came from a backup, and not from an undo or from the user. */
    private final Set<VmName> restoredVms = new HashSet<>();

    /**
     * Records a revert or an undo. Replaced disks count only if they may hold data that no backup
     * has. Shared disks may do so although the VM has not run since it got them.
     */
    void record(Vm previous, VmSpec newSpec) {
        var name = newSpec.name();
        var spec = previous.spec();
        var moved =
                spec.disks().stream()
                        .filter(old ->
                                newSpec.disks().stream()
                                        .anyMatch(disk ->
                                                disk.name().equals(old.name())
                                                        && !disk.isInSamePlaceAs(old)));
        setReplacedDisks(
                name,
                Stream.concat(replacedDisks(name).stream(), moved)
                        .distinct()
                        .limit(MAX_REPLACED_DISKS)
                        .toList());
        boolean isUndo =
                find(name)
                        .filter(vm -> sharedPaths(vm.spec()).equals(sharedPaths(newSpec)))
                        .isPresent();
        boolean hasOnlySharedDisks = spec.hasWritableSharedDisk() && !spec.isMirrored();
        if (previous.diskHistory().hasVmRun()
                || (hasOnlySharedDisks && !restoredVms.contains(name))) {
            vmsBeforeRevert.put(name, previous);
        }
        if (isUndo && !newSpec.isMirrored()) {
            restoredVms.remove(name);
        } else {
            restoredVms.add(name);
        }
    }

    private static List<String> sharedPaths(VmSpec spec) {
        return spec.writableSharedDisks().stream()
                .map(DiskSpec::path)
                .flatMap(Optional::stream)
                .toList();
    }

    Optional<Vm> find(VmName name) {
        return Optional.ofNullable(vmsBeforeRevert.get(name));
    }

    void forget(VmName name) {
        vmsBeforeRevert.remove(name);
        restoredVms.remove(name);
    }

    List<DiskSpec> replacedDisks(VmName name) {
        return replacedDisks.getOrDefault(name, List.of());
    }

    private void setReplacedDisks(VmName name, List<DiskSpec> disks) {
        replacedDisks.compute(name, (_, _) -> disks.isEmpty() ? null : disks);
    }

    void forgetReplacedDisks(VmName name) {
        replacedDisks.remove(name);
    }

    void followRename(VmName from, VmName to) {
        setReplacedDisks(to, replacedDisks(from));
    }

    boolean isRestored(VmName name) {
        return restoredVms.contains(name);
    }

    void restore(
            VmName name, Optional<Vm> beforeRevert, boolean isRestored, List<DiskSpec> replaced) {
        forget(name);
        setReplacedDisks(name, replaced);
        beforeRevert.ifPresent(vm -> vmsBeforeRevert.put(name, vm));
        if (isRestored) {
            restoredVms.add(name);
        }
    }
}
