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

/** Remembers what the undo of each VM's revert returns to. This class is not thread-safe. */
final class RevertHistory {
    private final Map<VmName, Vm> vmsBeforeRevert = new HashMap<>();

    /** The VMs whose disks came from a backup, and not from an undo or from the user. */
    private final Set<VmName> restoredVms = new HashSet<>();

    /**
     * Records a revert or an undo. Replaced disks count only if they may hold data that no backup
     * has. Shared disks may do so although the VM has not run since it got them.
     */
    void record(Vm previous, VmSpec newSpec) {
        var name = newSpec.name();
        var spec = previous.spec();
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

    boolean isRestored(VmName name) {
        return restoredVms.contains(name);
    }

    void restore(VmName name, Optional<Vm> beforeRevert, boolean isRestored) {
        forget(name);
        beforeRevert.ifPresent(vm -> vmsBeforeRevert.put(name, vm));
        if (isRestored) {
            restoredVms.add(name);
        }
    }
}
