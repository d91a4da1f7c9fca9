package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.FormerName;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Handovers;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * Renames a VM. Its name is its identity, so the VM is deleted first and then created with the same
 * disks. In that order, two VMs never own them at once (safety rule 44).
 */
public final class VmRename {
    /** Until a VM has run, none of its former names may be forgotten. */
    private static final int MAX_FORMER_NAMES = 40;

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
        var renamed = event(builder.at(), vm, request.to(), request.handsOver());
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
        var names = vm.diskHistory().formerNames();
        return vm.diskHistory()
                .inheritance()
                .map(DiskHistory.Inheritance::vm)
                .or(() -> names.stream().skip(MAX_FORMER_NAMES).map(FormerName::vm).findFirst())
                .map(
                        "Its disks are still stored under the name '%s'. Start it once first"
                                ::formatted);
    }

    static Decision<VmEvent, VmAction> handOver(
            VmState.Absent state, VmDecisionContext context, VmInput.HandOverDisks request) {
        if (!state.orphanedDisks().contains(request.disks())) {
            return Decision.conflict("Another VM has just taken these disks");
        }
        if (request.disks().formerNames().size() > MAX_FORMER_NAMES) {
            return Decision.conflict(
                    "These disks have changed their name too often. Reuse them under their last name, and start that VM once");
        }
        return Decision.accepted(event(context.at(), state, request));
    }

    /** Checks nothing, because the old name has already given up the disks. */
    static Decision<VmEvent, VmAction> complete(
            VmState.Absent state, VmDecisionContext context, VmInput.CompleteRename request) {
        return new VmDecisionBuilder(context, state)
                .addEvent(new VmEvent.VmCreated(context.at(), request.spec(), DesiredState.STOPPED))
                .addEvent(
                        new VmEvent.RenameCompleted(
                                context.at(), request.from(), request.disks(), request.handover()))
                .build();
    }

    public static VmEvent.VmRenamed event(
            Instant at, VmState.Absent state, VmInput.HandOverDisks request) {
        return new VmEvent.VmRenamed(
                at,
                request.heir(),
                Optional.of(request.disks()),
                Optional.of(Handovers.of(state, request.disks())));
    }

    /** Keeps the cloud-init instance, so that the guest does not set itself up again. */
    public static VmEvent.VmRenamed event(Instant at, Vm vm, VmName newName, boolean handsOver) {
        var spec = vm.spec();
        var disks =
                DiskChange.orphanedDisksAfterDeletion(vm).stream()
                        .filter(orphans -> !vm.diskHistory().orphanedDisks().contains(orphans))
                        .findFirst();
        return new VmEvent.VmRenamed(
                at,
                spec.withName(newName)
                        .withCloudInit(
                                spec.cloudInit()
                                        .map(data -> data.withDefaultInstanceId(spec.name()))),
                disks,
                Optional.of(Handovers.of(vm, disks)).filter(_ -> handsOver));
    }

    /** Returns the request that completes a rename. */
    public static VmInput.Request creation(
            VmName oldName, VmName newName, VmEvent.VmRenamed renamed) {
        var spec = renamed.spec().withName(newName);
        var disks = renamed.disks();
        if (renamed.handover().isPresent()) {
            return new VmInput.CompleteRename(oldName, spec, disks, renamed.handover().get());
        }
        return disks.isEmpty()
                ? new VmInput.Create(spec, false)
                : new VmInput.CreateWithDisks(
                        spec,
                        false,
                        Optional.empty(),
                        new VmInput.AvailableDisks(oldName, List.of(disks.get())));
    }
}
