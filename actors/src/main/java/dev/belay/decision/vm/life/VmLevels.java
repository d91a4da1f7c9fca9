package dev.belay.decision.vm.life;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.VmAction;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DiskKind;
import dev.belay.model.Firmware;
import dev.belay.model.Ipv6;
import dev.belay.model.Level;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** What a VM's level asks of it, and what a change of the level does. */
public final class VmLevels {
    /** Lockstep was tried with so many processors, disks and network cards at most. */
    private static final int TRIED = 2;

    private VmLevels() {}

    /** Why no server could ever run a VM of this spec at its level. */
    public static Optional<String> whyNever(VmSpec spec) {
        return refusal(spec, spec.level()).map(Rejected::message);
    }

    /** Why a VM of this spec cannot have the level; it holds of every server. */
    static Optional<Rejected<VmEvent, VmAction>> refusal(VmSpec spec, Level level) {
        if (level != Level.RESTART && spec.runsOnXen()) {
            return refused(
                    "A Xen guest supports only level RESTART. For a higher level, release it and run belay vm import on a KVM server");
        }
        if (level == Level.SYSTEM && spec.adopted().isPresent()) {
            return refused(
                    "Level SYSTEM requires Belay's own QEMU, but libvirt launches this VM. Use level COMPONENT, or release it and run belay vm import");
        }
        return switch (level) {
            case RESTART -> Optional.empty();
            case COMPONENT -> onTwo(spec, level);
            case SYSTEM -> secureBoot(spec).or(() -> directIo(spec)).or(() -> onTwo(spec, level));
        };
    }

    private static Optional<Rejected<VmEvent, VmAction>> secureBoot(VmSpec spec) {
        return spec.firmware() == Firmware.UEFI_SECURE
                ? refused(
                        "Level SYSTEM does not support Secure Boot: checkpoints exclude the flash memory that holds the keys, so the VM could become unbootable after a failover. Use level COMPONENT, or set firmware: uefi")
                : Optional.empty();
    }

    private static Optional<Rejected<VmEvent, VmAction>> directIo(VmSpec spec) {
        var remedy =
                ". Use level COMPONENT, or remove that option from the VM's file while the VM is stopped";
        if (spec.usesFastPath()) {
            return refused(
                    "Level SYSTEM does not support fastPath: a hung disk would block QEMU itself, which lockstep must be able to stop"
                            + remedy);
        }
        return spec.usesVhost()
                ? refused(
                        "Level SYSTEM does not support vhost: its packets bypass QEMU, where lockstep compares them"
                                + remedy)
                : Optional.empty();
    }

    private static Optional<Rejected<VmEvent, VmAction>> onTwo(VmSpec spec, Level level) {
        var alone =
                spec.disks().stream().filter(disk -> disk.kind() != DiskKind.MIRRORED).findFirst();
        if (alone.isPresent()) {
            return refused(
                    "Level %s requires mirrored disks, but disk '%s' is %s. %s, or use level RESTART"
                            .formatted(
                                    level,
                                    alone.get().name(),
                                    alone.get().kind(),
                                    spec.adopted().isPresent()
                                            ? "Release the VM and adopt it with --mirror"
                                            : "Create the VM with disks of kind MIRRORED"));
        }
        if (spec.placement().only().stream().distinct().count() == 1) {
            return refused(
                    "Level %s requires two servers, but placement.only lists only %s. Add another server, or use level RESTART"
                            .formatted(level, spec.placement().only().getFirst()));
        }
        return Optional.empty();
    }

    /** Tells why clients cannot reach the VM at its level (safety.md 23). */
    public static Optional<String> unreachable(VmSpec spec) {
        if (spec.level() != Level.SYSTEM
                || spec.nics().stream().anyMatch(nic -> nic.ipv6() == Ipv6.HELD)
                || (spec.address().isEmpty() && !spec.cloudNetwork().configuresOnlyIpv6())
                || !spec.addresses().allMatch(address -> address.contains(":"))) {
            return Optional.empty();
        }
        return Optional.of(
                "Clients cannot reach the VM at %s because level system drops IPv6. Set ipv6: held on its NIC, give it an IPv4 address, or lower its level (belay vm protect %s --level component)."
                        .formatted(spec.address().orElse("its address"), spec.name()));
    }

    /** Tells what nobody has seen work at the VM's level, though nothing speaks against it. */
    public static Optional<String> untried(VmSpec spec) {
        if (spec.level() != Level.SYSTEM) {
            return Optional.empty();
        }
        var many = new ArrayList<String>();
        many(spec.cpus(), "CPUs", many);
        many(spec.checkpointedDisks().size(), "disks", many);
        many(spec.nics().size(), "NICs", many);
        return many.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "Lockstep has been tested with up to %d each of CPUs, disks and NICs, but this VM has %s. Test failover before relying on it."
                                .formatted(TRIED, String.join(" and ", many)));
    }

    private static void many(int count, String what, List<String> many) {
        if (count > TRIED) {
            many.add(count + " " + what);
        }
    }

    private static Optional<Rejected<VmEvent, VmAction>> refused(String why) {
        return Optional.of(new Rejected<>(Reason.UNSUPPORTED, why));
    }

    static Decision<VmEvent, VmAction> protect(Present state, VmSteps steps, Level level) {
        var spec = state.vm().spec();
        if (spec.level() == level) {
            return VmSteps.ignored("level is already %s".formatted(level));
        }
        var refusal = refusal(spec, level);
        if (refusal.isPresent()) {
            return refusal.get();
        }
        if (state instanceof VmState.Pairing pairing) {
            steps.act(new VmAction.Release(pairing.candidate(), pairing.vm().epoch().next()));
        }
        steps.add(new VmEvent.LevelChanged(steps.now().at(), level));
        return switch (steps.state()) {
            case Copying s ->
                    VmPair.giveUp(
                                    steps,
                                    s,
                                    "protection level changed to %s".formatted(level),
                                    false)
                            .accepted();
            case Present _ when DiskJobs.holdBack(steps) -> steps.accepted();
            case Lockstep s when !s.vm().wantsPair() -> VmSolo.windDown(steps, s).accepted();
            case GoingSolo _ -> steps.accepted();
            case VmState.Running s when s.vm().wantsPair() && s.vm().mirror().isPresent() ->
                    VmMirror.insteadOfMirror(steps, s).accepted();
            default -> SecondServer.pursue(steps).accepted();
        };
    }
}
