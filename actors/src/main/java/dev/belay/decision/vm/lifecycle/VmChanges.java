package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;
import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.BootOrder;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Handles a request to change an existing VM's spec. Settings that are visible to the guest cannot
 * change while the VM is running or starting. The exceptions are ISOs and the sizes of mirrored
 * disks.
 */
final class VmChanges {
    private VmChanges() {}

    static Decision<VmEvent, VmAction> change(
            Present state, VmDecisionBuilder builder, VmInput.ChangeSpec change) {
        var vm = state.vm();
        var requested = change.spec();
        if (!vm.deleting() && requested.equals(vm.spec())) {
            return VmDecisionBuilder.ignored("no change");
        }
        boolean isBaseCurrent = change.baseSpec().stream().allMatch(vm.spec()::equals);
        var rejection = check(vm, requested, isBaseCurrent, builder.view());
        if (rejection.isPresent()) {
            return rejection.get();
        }
        return switch (state) {
            case Stopped _ -> changeWhileStopped(builder, requested);
            case Waiting _ -> changeWhileStopped(builder, requested);
            default -> changeWhileRunning(state, builder, requested);
        };
    }

    /** Returns a rejection that does not depend on whether the VM is running. */
    static Optional<Decision.Rejected<VmEvent, VmAction>> check(
            Vm vm, VmSpec requested, boolean isBaseCurrent, ClusterView view) {
        if (vm.deleting()) {
            return Optional.of(conflict("VM '%s' is being deleted".formatted(requested.name())));
        }
        if (!isBaseCurrent) {
            return Optional.of(
                    conflict(
                            "VM '%s' was just changed by someone else. Review it and try again"
                                    .formatted(requested.name())));
        }
        if (contradictsLibvirtDefinition(vm.spec(), requested)) {
            return Optional.of(
                    unsupported(
                            "libvirt defines the hardware of VM '%1$s'. Stop the VM, edit it with virt-manager or virsh edit, then run belay vm change %1$s --from-libvirt on that server"
                                    .formatted(requested.name())));
        }
        return VmLevels.checkChange(vm.spec(), requested, view);
    }

    /**
     * Returns whether the requested spec would no longer match the domain definition of an adopted
     * (libvirt-launched) VM.
     */
    private static boolean contradictsLibvirtDefinition(VmSpec current, VmSpec requested) {
        if (current.adopted().isEmpty() || !current.adopted().equals(requested.adopted())) {
            return current.adopted().isPresent() != requested.adopted().isPresent();
        }
        return !DiskGrowth.isUnchangedOrGrown(current, requested)
                || !withoutNicAddresses(current)
                        .equals(
                                withoutNicAddresses(requested)
                                        .withManagementSettingsOf(current)
                                        .withPlacement(current.placement())
                                        .withShutdown(current.shutdown())
                                        .withDisks(current.disks()));
    }

    private static VmSpec withoutNicAddresses(VmSpec spec) {
        return spec.withNics(
                spec.nics().stream().map(nic -> nic.withAddress(Optional.empty())).toList());
    }

    private static Decision<VmEvent, VmAction> changeWhileStopped(
            VmDecisionBuilder builder, VmSpec requested) {
        var rejectionReason = DiskChange.rejectionReason(builder.vm(), requested);
        if (rejectionReason.isPresent()) {
            return unsupported(rejectionReason.get());
        }
        boolean isWaiting = builder.state() instanceof Waiting;
        builder.addEvent(new VmEvent.SpecChanged(builder.at(), requested));
        return (isWaiting ? VmPlacement.placeOrStop(builder, List.of()) : builder).build();
    }

    private static Decision<VmEvent, VmAction> changeWhileRunning(
            Present state, VmDecisionBuilder builder, VmSpec requested) {
        var current = state.spec();
        var fieldsRequiringRestart = changesRequiringRestart(current, requested);
        if (!fieldsRequiringRestart.isEmpty()) {
            return conflict(
                    "VM '%1$s' must be stopped to change its %2$s. Run belay vm stop %1$s --wait, repeat this change, then run belay vm start %1$s"
                            .formatted(
                                    requested.name(), String.join(", ", fieldsRequiringRestart)));
        }
        if (!(state instanceof Running || state instanceof Syncing || state instanceof Lockstep)) {
            return conflict(
                    DiskJobConflicts.jobRejectionReason(state, builder.view())
                            .orElse(
                                    "VM '%s' is changing state. Try again in a moment"
                                            .formatted(requested.name())));
        }
        boolean areDisksGrowing = !requested.disks().equals(current.disks());
        var growthRejection =
                DiskGrowth.rejectionReason(state, builder.view()).filter(_ -> areDisksGrowing);
        if (growthRejection.isPresent()) {
            return conflict(
                    "Cannot resize the disks of VM '%s' while %s. Try again later"
                            .formatted(requested.name(), growthRejection.get()));
        }
        boolean isIsoChanged = !requested.cdroms().equals(current.cdroms());
        var isoRejection = isIsoChanged ? isoRejectionTemplate(state) : Optional.<String>empty();
        if (isoRejection.isPresent()) {
            return conflict(isoRejection.get().formatted(requested.name()));
        }
        var misplacedReplica =
                ReplicaIds.all(state).stream()
                        .filter(replicaId -> !requested.placement().allows(replicaId.server()))
                        .findFirst();
        if (misplacedReplica.isPresent()) {
            return conflict(
                    "VM '%s' or its second copy is currently on %s, which is not listed in placement.only"
                            .formatted(requested.name(), misplacedReplica.get().server()));
        }
        var specAtCurrentLevel = requested.withLevel(current.level());
        if (!specAtCurrentLevel.equals(current)) {
            builder.addEvent(new VmEvent.SpecChanged(builder.at(), specAtCurrentLevel));
        }
        if (areDisksGrowing) {
            builder.addEvent(new VmEvent.DiskGrowthBegan(builder.at()));
        }
        if (isIsoChanged) {
            ReplicaIds.current(state)
                    .ifPresent(replicaId ->
                            builder.addAction(new VmAction.SetIsos(replicaId, requested.cdroms())));
        }
        return requested.level() == current.level()
                ? builder.build()
                : VmLevels.changeLevel((Present) builder.state(), builder, requested.level());
    }

    /**
     * Returns a format string that rejects an ISO change if the guest exists on two servers. After
     * such a change, its two instances would read different data.
     */
    private static Optional<String> isoRejectionTemplate(Present state) {
        if (state instanceof Syncing syncing && syncing.purpose() == PairPurpose.MIGRATION) {
            return Optional.of("VM '%s' is being live-migrated. Try again in a moment");
        }
        boolean isLockstepPair =
                state instanceof Lockstep
                        || (state instanceof Syncing syncing
                                && syncing.purpose() == PairPurpose.LOCKSTEP);
        return isLockstepPair
                ? Optional.of(
                        "Cannot change an ISO while VM '%1$s' is in lockstep, because both instances would have to switch at the same instant. Run belay vm protect %1$s --level component --wait, repeat this change, then run belay vm protect %1$s --level system")
                : Optional.empty();
    }

    /**
     * Returns the names of the changed settings that need a restart. Such a setting is either
     * visible to the guest or sent to the server only when the VM starts.
     */
    static List<String> changesRequiringRestart(VmSpec current, VmSpec requested) {
        var fields = new ArrayList<String>();
        addUnlessEqual(fields, "memory", current.memoryMiB() == requested.memoryMiB());
        addUnlessEqual(fields, "CPUs", current.cpus() == requested.cpus());
        addUnlessEqual(
                fields,
                current.disks().stream().anyMatch(DiskSpec::fastPath)
                        ? "disks (fastPath disks cannot grow online)"
                        : "disks",
                DiskGrowth.isUnchangedOrGrown(current, requested));
        addUnlessEqual(fields, "NICs", current.nics().equals(requested.nics()));
        if (DiskGrowth.isUnchangedOrGrown(current, requested)
                && current.nics().equals(requested.nics())
                && driveNames(current).equals(driveNames(requested))) {
            addUnlessEqual(fields, "device slots", current.slots().equals(requested.slots()));
            addUnlessEqual(
                    fields,
                    "boot order",
                    BootOrder.deviceNames(current).equals(BootOrder.deviceNames(requested)));
        }
        addUnlessEqual(fields, "kernel", current.kernelBoot().equals(requested.kernelBoot()));
        addUnlessEqual(
                fields,
                "shutdown timeout",
                current.shutdown().seconds() == requested.shutdown().seconds());
        addUnlessEqual(
                fields,
                "latency budget",
                current.latencyBudgetMillis().equals(requested.latencyBudgetMillis()));
        addUnlessEqual(fields, "guest agent", current.guestAgent() == requested.guestAgent());
        addUnlessEqual(
                fields,
                "watchdog device",
                current.hasWatchdogDevice() == requested.hasWatchdogDevice());
        addUnlessEqual(fields, "screen", current.hasScreen() == requested.hasScreen());
        addUnlessEqual(fields, "vapic", current.hasVapic() == requested.hasVapic());
        var currentHardware = current.hardware();
        var requestedHardware = requested.hardware();
        addUnlessEqual(fields, "CPU model", currentHardware.cpu().equals(requestedHardware.cpu()));
        addUnlessEqual(
                fields,
                "CPU flags",
                currentHardware.cpuFlagsOrEmpty().equals(requestedHardware.cpuFlagsOrEmpty()));
        addUnlessEqual(fields, "UUID", currentHardware.uuid().equals(requestedHardware.uuid()));
        addUnlessEqual(
                fields,
                "random number device",
                currentHardware.hasRng() == requestedHardware.hasRng());
        addUnlessEqual(
                fields, "hotplug", currentHardware.hasHotplug() == requestedHardware.hasHotplug());
        addUnlessEqual(
                fields,
                "maximum number of CPUs",
                currentHardware.maxCpus().equals(requestedHardware.maxCpus()));
        addUnlessEqual(fields, "TPM", currentHardware.hasTpm() == requestedHardware.hasTpm());
        addUnlessEqual(
                fields,
                "generation ID",
                currentHardware.generationId().equals(requestedHardware.generationId()));
        addUnlessEqual(
                fields,
                "time zone",
                currentHardware.timeZone().equals(requestedHardware.timeZone()));
        addUnlessEqual(fields, "libvirt definition", current.adopted().equals(requested.adopted()));
        addUnlessEqual(fields, "system", current.guestOs() == requested.guestOs());
        addUnlessEqual(fields, "CD drives", driveNames(current).equals(driveNames(requested)));
        addUnlessEqual(fields, "firmware", current.firmware() == requested.firmware());
        addUnlessEqual(
                fields,
                "cloud-init data",
                current.cloudInit().equals(requested.cloudInit())
                        && current.cloudNetwork().equals(requested.cloudNetwork()));
        addUnlessEqual(
                fields,
                "Secure Boot certificates",
                current.secureBoot2023() == requested.secureBoot2023());
        if (fields.isEmpty()
                && !current.equals(
                        requested
                                .withManagementSettingsOf(current)
                                .withPlacement(current.placement())
                                .withCdroms(current.cdroms())
                                .withBootOrder(current.bootOrder())
                                .withDisks(current.disks()))) {
            fields.add("specification");
        }
        return fields;
    }

    private static List<String> driveNames(VmSpec spec) {
        return spec.cdroms().stream().map(CdromSpec::name).toList();
    }

    private static void addUnlessEqual(List<String> fields, String name, boolean isEqual) {
        if (!isEqual) {
            fields.add(name);
        }
    }
}
