package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Renames a VM. Its name is its identity, so the VM is deleted first and then created with the same
 * disks. In that order, two VMs never own them at once (safety rule 44).
 */
public final class VmRename {
    private VmRename() {}

    static Decision<VmEvent, VmAction> decide(
            Present state, VmDecisionBuilder builder, VmInput.Rename request) {
        var vm = state.vm();
        var obstacle =
                findObstacle(state, request)
                        .or(() ->
                                VmLevels.checkRequirements(
                                                vm.spec(), vm.spec().level(), builder.view())
                                        .map(Decision.Rejected::message));
        if (obstacle.isPresent()) {
            return Decision.conflict(
                    "Cannot rename VM '%s'. %s".formatted(state.name(), obstacle.get()));
        }
        var renamed = event(builder.at(), vm, request.to());
        return builder.addEvent(renamed)
                .addEvent(new VmEvent.VmDeleted(builder.at(), vm.epoch()))
                .build();
    }

    private static Optional<String> findObstacle(Present state, VmInput.Rename request) {
        var vm = state.vm();
        if (vm.spec().adopted().isPresent()) {
            return Optional.of("libvirt defines it. Release it, and adopt it under the new name");
        }
        if (vm.spec().isPinnedByLocalDisk()) {
            return Optional.of("It has a local disk. Detach that first");
        }
        if (!(state instanceof VmState.Stopped) || !vm.terminatingReplicas().isEmpty()) {
            return Optional.of("It is not stopped. Shut it down first");
        }
        if (vm.deleting()
                || !vm.spec().equals(request.baseSpec())
                || !vm.epoch().equals(request.baseEpoch())) {
            return Optional.of("It was just changed by someone else. Review it and try again");
        }
        return vm.diskHistory()
                .inheritance()
                .map(inheritance ->
                        "Its disks are still stored under the name '%s'. Start it once first"
                                .formatted(inheritance.vm()));
    }

    /** Keeps the cloud-init instance, so that the guest does not set itself up again. */
    public static VmEvent.VmRenamed event(Instant at, Vm vm, VmName newName) {
        var spec = vm.spec();
        return new VmEvent.VmRenamed(
                at,
                spec.withName(newName)
                        .withCloudInit(
                                spec.cloudInit()
                                        .map(data -> data.withDefaultInstanceId(spec.name()))),
                DiskChange.orphanedDisksAfterDeletion(vm).stream()
                        .filter(disks -> !vm.diskHistory().orphanedDisks().contains(disks))
                        .findFirst());
    }

    /** Returns the request that completes a rename. */
    public static VmInput.Request creation(
            VmName oldName, VmSpec spec, Optional<OrphanedDisks> disks) {
        return disks.isEmpty()
                ? new VmInput.Create(spec, false)
                : new VmInput.CreateWithDisks(
                        spec,
                        false,
                        Optional.empty(),
                        new VmInput.AvailableDisks(oldName, List.of(disks.get())));
    }
}
