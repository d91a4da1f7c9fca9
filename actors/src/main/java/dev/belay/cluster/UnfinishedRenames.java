package dev.belay.cluster;

import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.VmName;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** Tracks the VMs that a rename has deleted, but not created again. This class is thread-safe. */
public final class UnfinishedRenames {
    private final Map<VmName, VmEvent.VmRenamed> byOldName = new ConcurrentHashMap<>();

    /** Call this before the VM's new state becomes visible. */
    public void apply(VmName vm, VmEvent event) {
        switch (event) {
            case VmEvent.VmRenamed renamed -> byOldName.put(vm, renamed);
            case VmEvent.VmCreated created -> {
                // Without a handover, the old name still lists the disks.
                byOldName
                        .entrySet()
                        .removeIf(rename ->
                                rename.getValue().handover().isEmpty()
                                        && (rename.getKey().equals(vm)
                                                || rename.getValue()
                                                        .spec()
                                                        .equals(created.spec())));
            }
            case VmEvent.DisksInherited inherited -> inherited.from().ifPresent(byOldName::remove);
            default -> {}
        }
    }

    /** Call this afterward, so that disks that were handed over always have a visible owner. */
    public void applyCompletion(VmEvent event) {
        if (event instanceof VmEvent.RenameCompleted completed) {
            byOldName.remove(completed.from());
        }
    }

    public Map<VmName, VmEvent.VmRenamed> byOldName() {
        return Map.copyOf(byOldName);
    }

    void restore(VmName vm, Optional<VmEvent.VmRenamed> rename) {
        byOldName.compute(vm, (_, _) -> rename.orElse(null));
    }
}
