package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Decision.conflict;
import static dev.belay.decision.Decision.unsupported;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.DiskChange;
import dev.belay.decision.vm.state.PendingChange;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.PairPurpose;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;

/** Splits a change into the part that a running guest can take, and the part that has to wait. */
public final class ChangeSplitter {
    private ChangeSplitter() {}

    static Decision<VmEvent, VmAction> changeOrDefer(
            Present state, VmDecisionBuilder builder, VmInput.ChangeOrDefer change) {
        var vm = state.vm();
        var requested = change.spec();
        if (requested.equals(vm.requestedSpec())) {
            return VmDecisionBuilder.ignored("no change");
        }
        var rejection =
                VmChanges.check(
                                vm,
                                requested,
                                change.baseSpec().equals(vm.requestedSpec()),
                                builder.view())
                        .or(() ->
                                DiskChange.rejectionReason(vm, requested)
                                        .map(reason -> unsupported(reason)));
        if (rejection.isPresent()) {
            return rejection.get();
        }
        var immediate = immediatePart(state, requested);
        var pending =
                Optional.of(requested.withBootOnce(Optional.empty()))
                        .filter(spec -> !spec.equals(immediate.withBootOnce(Optional.empty())));
        if (!pending.equals(vm.pendingChange().map(PendingChange::spec))) {
            builder.addEvent(new VmEvent.ChangeDeferred(builder.at(), pending));
        }
        if (builder.context().plugsDevices()
                && !Hotplugs.afterChange(vm, immediate, requested).equals(immediate)) {
            builder.addEvent(new VmEvent.HotplugRequested(builder.at()));
        }
        if (!isOff(state) && !immediate.nics().equals(vm.spec().nics())) {
            if (!canReconnectNics(state)) {
                return conflict(
                        "VM '%s' is migrating or changing state. Try again in a moment"
                                .formatted(state.name()));
            }
            builder.addEvent(new VmEvent.NicsReconnected(builder.at(), immediate.nics()));
            PendingChanges.pendingActions((Present) builder.state()).forEach(builder::addAction);
        }
        return immediate.equals(builder.vm().spec())
                ? builder.build()
                : VmChanges.change(
                        (Present) builder.state(), builder, new VmInput.ChangeSpec(immediate));
    }

    /** A VM that waits with a pending change is failing over, which must keep its hardware. */
    public static boolean isOff(Present state) {
        return state instanceof VmState.Stopped
                || (state instanceof VmState.Waiting && state.vm().pendingChange().isEmpty());
    }

    /** Returns the specification that the VM has as soon as the change is accepted. */
    public static VmSpec immediatePart(Present state, VmSpec requested) {
        var current = state.spec();
        if (isOff(state) || !current.adopted().equals(requested.adopted())) {
            return requested;
        }
        var nics = replaceEach(current.nics(), requested.nics(), ChangeSplitter::isSameDevice);
        if (VmChanges.changesRequiringRestart(current.withNics(nics), requested).isEmpty()) {
            return requested;
        }
        var settings =
                needsPendingDevice(current, requested)
                        ? requested.withHealthCheck(current.healthCheck())
                        : requested;
        return current.withManagementSettingsOf(settings)
                .withPlacement(requested.placement())
                .withNics(nics)
                .withDisks(
                        replaceEach(
                                current.disks(), requested.disks(), DiskGrowth::isUnchangedOrGrown))
                .withCdroms(
                        replaceEach(
                                current.cdroms(),
                                requested.cdroms(),
                                (drive, other) -> drive.name().equals(other.name())));
    }

    /** Such a health check would fail until the next start, although the guest is well. */
    private static boolean needsPendingDevice(VmSpec current, VmSpec requested) {
        return requested
                .healthCheck()
                .filter(check ->
                        switch (check.type()) {
                            case AGENT -> !current.guestAgent();
                            case TCP -> requested.nics().size() > current.nics().size();
                            case WATCHDOG -> !current.hasWatchdogDevice();
                        })
                .isPresent();
    }

    private static <T> List<T> replaceEach(
            List<T> current, List<T> requested, BiPredicate<T, T> canBecome) {
        return current.stream()
                .map(device ->
                        requested.stream()
                                .filter(other -> canBecome.test(device, other))
                                .findFirst()
                                .orElse(device))
                .toList();
    }

    private static boolean isSameDevice(NicSpec nic, NicSpec other) {
        return nic.equals(
                other.withConnection(nic.bridge(), nic.vlan()).withAddress(nic.address()));
    }

    /** A replica that is receiving the guest has already set up its NICs. */
    private static boolean canReconnectNics(Present state) {
        return state instanceof VmState.Running
                || state instanceof VmState.Waiting
                || state instanceof VmState.BackingOff
                || state instanceof VmState.Lockstep
                || (state instanceof VmState.Syncing syncing
                        && syncing.purpose() == PairPurpose.MIRROR);
    }
}
