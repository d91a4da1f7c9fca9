package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.BootOrder;
import dev.belay.model.CdromSpec;
import dev.belay.model.DiskSpec;
import dev.belay.model.PairPurpose;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A new specification for a VM that exists. What its guest sees changes only while nothing of it
 * runs, or can begin to; only ISOs and the sizes of mirrored disks may change at other times.
 */
final class VmChanges {
    private VmChanges() {}

    static Decision<VmEvent, VmAction> change(Present state, VmSteps steps, VmInput.Change change) {
        var vm = state.vm();
        var wish = change.spec();
        if (vm.deleting()) {
            return conflict("VM '%s' is being deleted".formatted(wish.name()));
        }
        if (wish.equals(vm.spec())) {
            return VmSteps.ignored("no change");
        }
        if (change.from().filter(from -> !from.equals(vm.spec())).isPresent()) {
            return conflict(
                    "VM '%s' was just changed by someone else. Review it and try again"
                            .formatted(wish.name()));
        }
        if (bypassesLibvirt(vm.spec(), wish)) {
            return new Rejected<>(
                    Reason.UNSUPPORTED,
                    "libvirt defines the hardware of VM '%1$s'. Stop the VM, edit it with virt-manager or virsh edit, then run belay vm change %1$s --from-libvirt on that server"
                            .formatted(wish.name()));
        }
        var level = VmLevels.refusal(wish, wish.level());
        if (level.isPresent()) {
            return level.get();
        }
        return switch (state) {
            case Stopped _ -> whileItRests(steps, wish);
            case Waiting _ -> whileItRests(steps, wish);
            default -> whileItRuns(state, steps, wish);
        };
    }

    /** Whether the specification would no longer match an adopted VM's definition. */
    private static boolean bypassesLibvirt(VmSpec now, VmSpec wish) {
        if (now.adopted().isEmpty() || !now.adopted().equals(wish.adopted())) {
            return now.adopted().isPresent() != wish.adopted().isPresent();
        }
        return !DiskGrowth.onlyGrows(now, wish)
                || !withoutAddresses(now)
                        .equals(
                                withoutAddresses(wish)
                                        .withUnseenOf(now)
                                        .withPlacement(now.placement())
                                        .withShutdown(now.shutdown())
                                        .withDisks(now.disks()));
    }

    private static VmSpec withoutAddresses(VmSpec spec) {
        return spec.withNics(
                spec.nics().stream().map(nic -> nic.withAddress(Optional.empty())).toList());
    }

    private static Decision<VmEvent, VmAction> whileItRests(VmSteps steps, VmSpec wish) {
        var refusal = DiskChange.refusal(steps.vm(), wish);
        if (refusal.isPresent()) {
            return new Rejected<>(Reason.UNSUPPORTED, refusal.get());
        }
        boolean waits = steps.state() instanceof Waiting;
        steps.add(new VmEvent.SpecChanged(steps.now().at(), wish));
        return (waits ? VmPlacement.pursue(steps, List.of()) : steps).accepted();
    }

    private static Decision<VmEvent, VmAction> whileItRuns(
            Present state, VmSteps steps, VmSpec wish) {
        var spec = state.vm().spec();
        var fixed = fixed(spec, wish);
        if (!fixed.isEmpty()) {
            return conflict(
                    "VM '%1$s' must be stopped to change its %2$s. Run belay vm stop %1$s --wait, repeat this change, then run belay vm start %1$s"
                            .formatted(wish.name(), String.join(", ", fixed)));
        }
        if (!(state instanceof Running || state instanceof Copying || state instanceof Lockstep)) {
            return conflict(
                    DiskHolds.refusal(state, steps.now().view())
                            .orElse(
                                    "VM '%s' is changing state. Try again in a moment"
                                            .formatted(wish.name())));
        }
        boolean grows = !wish.disks().equals(spec.disks());
        var notNow = DiskGrowth.refusal(state, steps.now().view()).filter(_ -> grows);
        if (notNow.isPresent()) {
            return conflict(
                    "Cannot resize the disks of VM '%s' while %s. Try again later"
                            .formatted(wish.name(), notNow.get()));
        }
        boolean otherMedia = !wish.cdroms().equals(spec.cdroms());
        var busy = otherMedia ? whyNoOtherMedia(state) : Optional.<String>empty();
        if (busy.isPresent()) {
            return conflict(busy.get().formatted(wish.name()));
        }
        var outside =
                Stream.concat(Rights.right(state).stream(), Rights.secondary(state).stream())
                        .filter(right -> !wish.placement().allows(right.server()))
                        .findFirst();
        if (outside.isPresent()) {
            return conflict(
                    "VM '%s' is currently on %s, which is not listed in placement.only"
                            .formatted(wish.name(), outside.get().server()));
        }
        var atOnce = wish.at(spec.level());
        if (!atOnce.equals(spec)) {
            steps.add(new VmEvent.SpecChanged(steps.now().at(), atOnce));
        }
        if (grows) {
            steps.add(new VmEvent.DiskGrowthBegan(steps.now().at()));
        }
        if (otherMedia) {
            Rights.right(state)
                    .ifPresent(right -> steps.act(new VmAction.SetMedia(right, wish.cdroms())));
        }
        return wish.level() == spec.level()
                ? steps.accepted()
                : VmLevels.protect((Present) steps.state(), steps, wish.level());
    }

    /** Two copies of a guest would read different things for a moment, or for ever. */
    private static Optional<String> whyNoOtherMedia(Present state) {
        if (state instanceof Copying s && s.purpose() == PairPurpose.MIGRATION) {
            return Optional.of("VM '%s' is being live-migrated. Try again in a moment");
        }
        boolean isPair =
                state instanceof Lockstep
                        || (state instanceof Copying s && s.purpose() == PairPurpose.LOCKSTEP);
        return isPair
                ? Optional.of(
                        "Cannot change an ISO while VM '%1$s' is in lockstep, because both instances would have to switch at the same instant. Run belay vm protect %1$s --level component --wait, repeat this change, then run belay vm protect %1$s --level system")
                : Optional.empty();
    }

    /** What differs that a guest sees, or that the servers were told when it started. */
    private static List<String> fixed(VmSpec now, VmSpec wish) {
        var fields = new ArrayList<String>();
        add(fields, "memory", now.memoryMiB() == wish.memoryMiB());
        add(fields, "CPUs", now.cpus() == wish.cpus());
        add(
                fields,
                now.disks().stream().anyMatch(DiskSpec::fastPath)
                        ? "disks (fastPath disks cannot grow online)"
                        : "disks",
                DiskGrowth.onlyGrows(now, wish));
        add(fields, "NICs", now.nics().equals(wish.nics()));
        if (DiskGrowth.onlyGrows(now, wish)
                && now.nics().equals(wish.nics())
                && drives(now).equals(drives(wish))) {
            add(fields, "device slots", now.slots().equals(wish.slots()));
            add(fields, "boot order", BootOrder.names(now).equals(BootOrder.names(wish)));
        }
        add(fields, "kernel", now.boot().equals(wish.boot()));
        add(fields, "shutdown timeout", now.shutdown().seconds() == wish.shutdown().seconds());
        add(fields, "latency budget", now.latencyBudgetMillis().equals(wish.latencyBudgetMillis()));
        add(fields, "guest agent", now.guestAgent() == wish.guestAgent());
        add(fields, "screen", now.hasScreen() == wish.hasScreen());
        add(fields, "vapic", now.hasVapic() == wish.hasVapic());
        var has = now.hardware();
        var wants = wish.hardware();
        add(fields, "CPU model", has.cpu().equals(wants.cpu()));
        add(fields, "CPU flags", has.flags().equals(wants.flags()));
        add(fields, "UUID", has.uuid().equals(wants.uuid()));
        add(fields, "random number device", has.hasRng() == wants.hasRng());
        add(fields, "TPM", has.hasTpm() == wants.hasTpm());
        add(fields, "generation ID", has.generationId().equals(wants.generationId()));
        add(fields, "time zone", has.timeZone().equals(wants.timeZone()));
        add(fields, "libvirt definition", now.adopted().equals(wish.adopted()));
        add(fields, "system", now.system() == wish.system());
        add(fields, "CD drives", drives(now).equals(drives(wish)));
        add(fields, "firmware", now.firmware() == wish.firmware());
        add(
                fields,
                "cloud-init data",
                now.cloudInit().equals(wish.cloudInit())
                        && now.cloudNetwork().equals(wish.cloudNetwork()));
        add(fields, "Secure Boot certificates", now.secureBoot2023() == wish.secureBoot2023());
        if (fields.isEmpty()
                && !now.equals(
                        wish.withUnseenOf(now)
                                .withPlacement(now.placement())
                                .withCdroms(now.cdroms())
                                .withBootOrder(now.bootOrder())
                                .withDisks(now.disks()))) {
            fields.add("specification");
        }
        return fields;
    }

    private static List<String> drives(VmSpec spec) {
        return spec.cdroms().stream().map(CdromSpec::name).toList();
    }

    private static void add(List<String> fields, String name, boolean same) {
        if (!same) {
            fields.add(name);
        }
    }

    private static Decision<VmEvent, VmAction> conflict(String why) {
        return new Rejected<>(Reason.CONFLICT, why);
    }
}
