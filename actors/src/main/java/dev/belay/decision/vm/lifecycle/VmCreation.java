package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.unsupported;
import static java.util.stream.Collectors.joining;

import dev.belay.decision.Decision;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;

/**
 * Handles requests to create a VM, either with new disks or with the orphaned disks that a deleted
 * VM left behind. If several deleted VMs had the same name, the request selects one of them by its
 * last epoch (instance number).
 */
final class VmCreation {
    private VmCreation() {}

    static Decision<VmEvent, VmAction> create(
            Absent state, VmDecisionContext context, VmInput.Create request) {
        return VmLevels.checkRequirements(request.spec(), request.spec().level(), context.view())
                .<Decision<VmEvent, VmAction>>map(rejection -> rejection)
                .orElseGet(() ->
                        startIfRequested(
                                builderWithNewVm(state, context, request.spec(), request.start()),
                                request.start()));
    }

    static Decision<VmEvent, VmAction> create(
            Absent state, VmDecisionContext context, VmInput.CreateWithDisks request) {
        var spec = request.spec();
        var levelRejection = VmLevels.checkRequirements(spec, spec.level(), context.view());
        if (levelRejection.isPresent()) {
            return levelRejection.get();
        }
        var previousOwner = request.diskSource().vm();
        var renamedFrom = Optional.of(previousOwner).filter(name -> !name.equals(spec.name()));
        var candidates =
                request.diskSource().orphanedDisks().stream()
                        .filter(orphaned -> !orphaned.detached())
                        .filter(orphaned ->
                                renamedFrom.isPresent() || state.orphanedDisks().contains(orphaned))
                        .toList();
        var selected =
                candidates.stream()
                        .filter(candidate ->
                                request.ownerEpoch()
                                        .map(candidate.lastEpoch()::equals)
                                        .orElse(candidates.size() == 1))
                        .findFirst();
        if (selected.isEmpty()) {
            return reject(noMatchMessage(previousOwner, request.ownerEpoch(), candidates));
        }
        var orphanedDiskNames = diskNames(selected.get().disks());
        if (spec.mirroredDiskIndexes().stream()
                .noneMatch(i -> orphanedDiskNames.contains(spec.disks().get(i).name()))) {
            return reject(
                    "The previous VM '%s' had the mirrored disks %s, but the specification lists none of them"
                            .formatted(previousOwner, String.join(", ", orphanedDiskNames)));
        }
        var builder = builderWithNewVm(state, context, spec, request.start());
        var rejection =
                DiskChange.rejectionReason(
                        DiskChange.withInheritedDisks(builder.vm(), selected.get(), renamedFrom),
                        spec);
        return rejection.isPresent()
                ? reject(rejection.get())
                : startIfRequested(
                        builder.addEvent(
                                new VmEvent.DisksInherited(
                                        context.at(), selected.get(), renamedFrom)),
                        request.start());
    }

    private static VmDecisionBuilder builderWithNewVm(
            Absent state, VmDecisionContext context, VmSpec spec, boolean shouldStart) {
        return new VmDecisionBuilder(context, state)
                .addEvent(
                        new VmEvent.VmCreated(
                                context.at(),
                                spec,
                                shouldStart ? DesiredState.RUNNING : DesiredState.STOPPED));
    }

    private static Decision<VmEvent, VmAction> startIfRequested(
            VmDecisionBuilder builder, boolean shouldStart) {
        return (shouldStart ? VmPlacement.placeOrStop(builder, List.of()) : builder).build();
    }

    private static String noMatchMessage(
            VmName vm, Optional<Epoch> ownerEpoch, List<OrphanedDisks> candidates) {
        if (candidates.isEmpty()) {
            return "No orphaned disks from a previous VM '%s' were found. Create the VM without old disks"
                    .formatted(vm);
        }
        return "%s previous VMs named '%s' left orphaned disks. Select one, for example with --with-old-disks=%s: %s"
                .formatted(
                        ownerEpoch
                                .map(epoch -> "No match for " + epoch + ". These")
                                .orElse("Several"),
                        vm,
                        candidates.getFirst().lastEpoch(),
                        candidates.stream().map(VmCreation::describe).collect(joining("; ")));
    }

    private static String describe(OrphanedDisks orphaned) {
        return "%s (%s on %s)"
                .formatted(
                        orphaned.lastEpoch(),
                        String.join(", ", diskNames(orphaned.disks())),
                        orphaned.upToDateServers().stream()
                                .map(ServerName::value)
                                .collect(joining(" and ")));
    }

    private static List<String> diskNames(List<DiskSpec> disks) {
        return disks.stream().map(DiskSpec::name).toList();
    }

    private static Decision<VmEvent, VmAction> reject(String message) {
        return unsupported(message);
    }
}
