package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.Optional;

/**
 * Undoes a revert to a backup or snapshot, so that a stopped VM uses its previous disks again. The
 * undo is recorded as another revert, followed by {@code DisksInherited}, which reattaches those
 * disks (safety rule 29).
 */
final class RevertUndo {
    private RevertUndo() {}

    static Decision<VmEvent, VmAction> decide(
            VmState.Present state, VmDecisionBuilder builder, VmInput.UndoRevert undo) {
        var vm = state.vm();
        var name = vm.spec().name();
        if (!(state instanceof VmState.Stopped)) {
            return conflict(
                    "VM '%1$s' must be stopped first: belay vm stop %1$s --wait".formatted(name));
        }
        if (vm.deleting()
                || !vm.spec().equals(undo.baseSpec())
                || !vm.diskHistory().orphanedDisks().contains(undo.disks())) {
            return conflict(
                    "VM '%s' was just changed or deleted by someone else. Review it and try again"
                            .formatted(name));
        }
        if (vm.spec().isPinnedByLocalDisk()) {
            return conflict("VM '%s' has a local disk. Detach it first".formatted(name));
        }
        var levelRejection = VmLevels.checkChange(vm.spec(), undo.spec(), builder.context().view());
        if (levelRejection.isPresent()) {
            return levelRejection.get();
        }
        var at = builder.at();
        builder.addEvent(new VmEvent.RevertRequested(at, undo.spec(), false))
                .addEvent(new VmEvent.VmReverted(at));
        return DiskChange.rejectionReason(
                        DiskChange.withInheritedDisks(builder.vm(), undo.disks(), Optional.empty()),
                        undo.spec())
                .<Decision<VmEvent, VmAction>>map(Decision::conflict)
                .orElseGet(() ->
                        builder.addEvent(
                                        new VmEvent.DisksInherited(
                                                at, undo.disks(), Optional.empty()))
                                .build());
    }
}
