package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Remains;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Absent;
import dev.belay.model.Desired;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** How a VM comes to be, with disks of its own or with those of an earlier one. */
final class VmCreation {
    private VmCreation() {}

    static Decision<VmEvent, VmAction> create(Absent state, Context now, VmInput.Create wish) {
        return VmLevels.refusal(wish.spec(), wish.spec().level())
                .<Decision<VmEvent, VmAction>>map(refusal -> refusal)
                .orElseGet(
                        () -> begin(created(state, now, wish.spec(), wish.start()), wish.start()));
    }

    static Decision<VmEvent, VmAction> create(
            Absent state, Context now, VmInput.CreateWithDisks wish) {
        var spec = wish.spec();
        var level = VmLevels.refusal(spec, spec.level());
        if (level.isPresent()) {
            return level.get();
        }
        var whose = wish.left().vm();
        var from = Optional.of(whose).filter(name -> !name.equals(spec.name()));
        var all =
                wish.left().remains().stream()
                        .filter(remains -> !remains.taken())
                        .filter(remains -> from.isPresent() || state.remains().contains(remains))
                        .toList();
        var meant =
                all.stream()
                        .filter(one -> wish.of().map(one.last()::equals).orElse(all.size() == 1))
                        .findFirst();
        if (meant.isEmpty()) {
            return refused(unknown(whose, wish.of(), all));
        }
        var old = names(meant.get().disks());
        if (spec.mirroredDisks().stream()
                .noneMatch(k -> old.contains(spec.disks().get(k).name()))) {
            return refused(
                    "The previous VM '%s' had the mirrored disks %s, but the specification lists none of them"
                            .formatted(whose, String.join(", ", old)));
        }
        var steps = created(state, now, spec, wish.start());
        var refusal =
                DiskChange.refusal(DiskChange.withDisksOf(steps.vm(), meant.get(), from), spec);
        return refusal.isPresent()
                ? refused(refusal.get())
                : begin(
                        steps.add(new VmEvent.DisksInherited(now.at(), meant.get(), from)),
                        wish.start());
    }

    private static VmSteps created(Absent state, Context now, VmSpec spec, boolean start) {
        return new VmSteps(now, state)
                .add(
                        new VmEvent.VmCreated(
                                now.at(), spec, start ? Desired.RUNNING : Desired.STOPPED));
    }

    private static Decision<VmEvent, VmAction> begin(VmSteps steps, boolean start) {
        return (start ? VmPlacement.pursue(steps, List.of()) : steps).accepted();
    }

    private static String unknown(VmName vm, Optional<Epoch> of, List<Remains> all) {
        if (all.isEmpty()) {
            return "No orphaned disks from a previous VM '%s' were found. Create the VM without old disks"
                    .formatted(vm);
        }
        return "%s previous VMs named '%s' left orphaned disks. Select one, for example with --with-old-disks=%s: %s"
                .formatted(
                        of.map(epoch -> "No match for " + epoch + ". These").orElse("Several"),
                        vm,
                        all.getFirst().last(),
                        all.stream().map(VmCreation::words).collect(Collectors.joining("; ")));
    }

    /** Tells whose the disks are, which they are, and where. */
    private static String words(Remains remains) {
        return "%s (%s on %s)"
                .formatted(
                        remains.last(),
                        String.join(", ", names(remains.disks())),
                        remains.newest().stream()
                                .map(ServerName::value)
                                .collect(Collectors.joining(" and ")));
    }

    private static List<String> names(List<DiskSpec> disks) {
        return disks.stream().map(DiskSpec::name).toList();
    }

    private static Decision<VmEvent, VmAction> refused(String why) {
        return new Rejected<>(Reason.UNSUPPORTED, why);
    }
}
