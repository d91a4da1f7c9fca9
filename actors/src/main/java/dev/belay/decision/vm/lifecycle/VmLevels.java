package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Checks the requirements of each {@link ProtectionLevel}, and handles level changes. */
public final class VmLevels {
    private static final int MAX_TESTED_CPUS = 4;

    /** The highest number of disks or NICs that lockstep has been tested with. */
    private static final int MAX_TESTED_DEVICES = 2;

    private VmLevels() {}

    /** Returns why the VM cannot run at the level that its spec requests, or empty if it can. */
    public static Optional<String> unsupportedReason(VmSpec spec) {
        return checkRequirements(spec, spec.level()).map(Rejected::message);
    }

    /** Returns a rejection if the level does not suit the spec, or no server supports it. */
    static Optional<Rejected<VmEvent, VmAction>> checkRequirements(
            VmSpec spec, ProtectionLevel level, ClusterView view) {
        return checkRequirements(spec, level).or(() -> checkSecureBoot(spec, level, view));
    }

    private static Optional<Rejected<VmEvent, VmAction>> checkRequirements(
            VmSpec spec, ProtectionLevel level) {
        if (level != ProtectionLevel.RESTART && spec.runsOnXen()) {
            return reject(
                    "A Xen guest supports only level RESTART. For a higher level, release the VM to libvirt and run belay vm import on a KVM server");
        }
        if (level == ProtectionLevel.SYSTEM && spec.adopted().isPresent()) {
            return reject(
                    "Level SYSTEM requires Belay's own QEMU, but libvirt launches this VM. Use level COMPONENT, or release the VM to libvirt and run belay vm import");
        }
        return switch (level) {
            case RESTART -> Optional.empty();
            case COMPONENT -> checkTwoServerRequirements(spec, level);
            case SYSTEM ->
                    checkFastPathAndVhost(spec).or(() -> checkTwoServerRequirements(spec, level));
        };
    }

    /** A VM that already has Secure Boot in lockstep stays changeable while no server offers it. */
    static Optional<Rejected<VmEvent, VmAction>> checkChange(
            VmSpec current, VmSpec changed, ClusterView view) {
        return current.level() == changed.level() && current.firmware() == changed.firmware()
                ? checkRequirements(changed, changed.level())
                : checkRequirements(changed, changed.level(), view);
    }

    private static Optional<Rejected<VmEvent, VmAction>> checkSecureBoot(
            VmSpec spec, ProtectionLevel level, ClusterView view) {
        return level == ProtectionLevel.SYSTEM
                        && spec.firmware() == Firmware.UEFI_SECURE
                        && view.servers().stream()
                                .flatMap(server -> server.qemu().stream())
                                .noneMatch(QemuInfo::supportsSecureBootInLockstep)
                ? reject(
                        "Level SYSTEM does not support Secure Boot on these servers. Restart or live-migrate all VMs with Secure Boot that an older release started. If that does not help, QEMU has failed a self-test: use level COMPONENT, or set firmware: uefi")
                : Optional.empty();
    }

    private static Optional<Rejected<VmEvent, VmAction>> checkFastPathAndVhost(VmSpec spec) {
        var remedy =
                ". Use level COMPONENT, or remove that option from the VM's specification and reboot the VM";
        if (spec.usesFastPath()) {
            return reject(
                    "Level SYSTEM does not support fastPath: a hung disk would block QEMU itself, which lockstep must be able to stop"
                            + remedy);
        }
        return spec.usesVhost()
                ? reject(
                        "Level SYSTEM does not support vhost: its packets bypass QEMU, where lockstep compares them"
                                + remedy)
                : Optional.empty();
    }

    private static Optional<Rejected<VmEvent, VmAction>> checkTwoServerRequirements(
            VmSpec spec, ProtectionLevel level) {
        var unmirroredDisk =
                spec.disks().stream().filter(disk -> disk.kind() != DiskKind.MIRRORED).findFirst();
        if (unmirroredDisk.isPresent()) {
            return reject(
                    "Level %s requires mirrored disks, but disk '%s' is %s. %s, or use level RESTART"
                            .formatted(
                                    level,
                                    unmirroredDisk.get().name(),
                                    unmirroredDisk.get().kind(),
                                    spec.adopted().isPresent()
                                            ? remedyForAdoptedDisk(unmirroredDisk.get())
                                            : "Create the VM with disks of kind MIRRORED"));
        }
        if (spec.placement().only().stream().distinct().count() == 1) {
            return reject(
                    "Level %s requires two servers, but placement.only lists only %s. Add another server, or use level RESTART"
                            .formatted(level, spec.placement().only().getFirst()));
        }
        return Optional.empty();
    }

    /** Returns a warning if the configuration is allowed in lockstep but has not been tested. */
    public static Optional<String> untestedWarning(VmSpec spec) {
        if (spec.level() != ProtectionLevel.SYSTEM) {
            return Optional.empty();
        }
        var untestedCounts = new ArrayList<String>();
        addIfUntested(spec.cpus(), MAX_TESTED_CPUS, "CPUs", untestedCounts);
        addIfUntested(
                spec.checkpointedDiskIndexes().size(), MAX_TESTED_DEVICES, "disks", untestedCounts);
        addIfUntested(spec.nics().size(), MAX_TESTED_DEVICES, "NICs", untestedCounts);
        return untestedCounts.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "Lockstep has been tested with up to %d CPUs and %d each of disks and NICs, but this VM has %s. Test failover before relying on it."
                                .formatted(
                                        MAX_TESTED_CPUS,
                                        MAX_TESTED_DEVICES,
                                        String.join(" and ", untestedCounts)));
    }

    private static void addIfUntested(
            int count, int maxTested, String deviceType, List<String> untestedCounts) {
        if (count > maxTested) {
            untestedCounts.add(count + " " + deviceType);
        }
    }

    private static Optional<Rejected<VmEvent, VmAction>> reject(String message) {
        return Optional.of(unsupported(message));
    }

    static Decision<VmEvent, VmAction> changeLevel(
            Present state, VmDecisionBuilder builder, ProtectionLevel level) {
        var spec = state.spec();
        boolean retriesDeclinedCopy =
                state instanceof VmState.Running
                        && state.vm().needsLockstep()
                        && state.vm().pairingAttempts().declinedCopy().isPresent();
        if (spec.level() == level && !retriesDeclinedCopy) {
            return VmDecisionBuilder.ignored("level is already %s".formatted(level));
        }
        var rejection =
                checkRequirements(spec, level, builder.view())
                        .or(() ->
                                checkRequirements(
                                        state.vm().requestedSpec(), level, builder.view()));
        if (rejection.isPresent()) {
            return rejection.get();
        }
        if (state instanceof VmState.Pairing pairing) {
            builder.addAction(
                    new VmAction.Release(pairing.candidate(), pairing.vm().epoch().next()));
        }
        builder.addEvent(new VmEvent.LevelChanged(builder.at(), level));
        return switch (builder.state()) {
            // A guest on its mirror's disks must move there, whatever its level.
            case Present s when s.vm().diskLender().isPresent() -> builder.build();
            case Syncing s ->
                    VmPairing.abortSync(
                                    builder,
                                    s,
                                    "protection level changed to %s".formatted(level),
                                    false)
                            .build();
            case Present _ when DiskJobs.mustDeferPlannedChanges(builder) -> builder.build();
            case Lockstep s when !s.vm().needsLockstep() ->
                    VmSolo.leaveLockstep(builder, s).build();
            case GoingSolo _ -> builder.build();
            // An escape from a faulty disk and a change of hardware come first, at the next tick.
            case VmState.Running s when s.vm().needsLockstep() && s.vm().mirror().isPresent() ->
                    (PairDisks.mustKeepPeer(s, builder.view()) || s.vm().isChangingHardware()
                                    ? builder
                                    : VmMirror.beginLockstep(builder, s))
                            .build();
            default -> SecondServerSearch.searchIfNeeded(builder).build();
        };
    }

    private static String remedyForAdoptedDisk(DiskSpec disk) {
        return disk.readOnly()
                ? "Release the VM, remove that disk or make it writable, and adopt the VM with --mirror"
                : "Release the VM and adopt it with --mirror";
    }
}
