package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import java.util.Optional;

/**
 * Adds disks, NICs and CPUs to a running guest. One commit gives the specification the devices and
 * drops the VM's second copy, which it gets back once the server has reported (safety rule 30).
 */
final class HotplugSteps {
    private static final String REASON = "devices are being added";

    private HotplugSteps() {}

    static Optional<Decision<VmEvent, VmAction>> beginIfDue(
            Present state, VmDecisionContext context) {
        var vm = state.vm();
        var plugged = Hotplugs.plannedSpec(vm);
        if (plugged.equals(vm.spec())
                || vm.hotplug().isInProgress()
                || Hotplugs.reasonToWait(state, context.view()).isPresent()) {
            return Optional.empty();
        }
        var builder =
                new VmDecisionBuilder(context, state)
                        .addEvent(new VmEvent.HotplugBegan(context.at()))
                        .addEvent(new VmEvent.SpecChanged(context.at(), plugged));
        if (vm.requestedSpec().equals(plugged.withBootOnce(Optional.empty()))) {
            builder.addEvent(new VmEvent.ChangeDeferred(context.at(), Optional.empty()));
        }
        if (state instanceof VmState.Lockstep pair) {
            VmSolo.goSolo(builder, pair.primary(), pair.secondary(), REASON);
        } else {
            VmMirror.dropMirror(builder, ReplicaIds.current(state).orElseThrow(), REASON);
        }
        if (builder.state() instanceof VmState.Running alone) {
            Hotplugs.pendingActions(alone).forEach(builder::addAction);
        }
        return Optional.of(builder.build());
    }

    static Decision<VmEvent, VmAction> onDevicesPlugged(
            VmState.Running state, VmDecisionContext context, VmInput.DevicesPlugged report) {
        var vm = state.vm();
        if (!vm.hotplug().isInProgress()
                || report.attempt() != vm.hotplug().attempt()
                || !report.replicaId().equals(state.replicaId())) {
            return VmDecisionBuilder.ignored("the report matches no attempt in progress");
        }
        var builder = new VmDecisionBuilder(context, state);
        var present = report.present().limit(vm.spec());
        if (!present.equals(vm.spec())) {
            var requested =
                    Optional.of(vm.requestedSpec().withBootOnce(Optional.empty()))
                            .filter(spec -> !spec.equals(present));
            builder.addEvent(new VmEvent.ChangeDeferred(context.at(), requested))
                    .addEvent(new VmEvent.SpecChanged(context.at(), present));
        }
        builder.addEvent(new VmEvent.HotplugEnded(context.at(), report.failure()));
        applySettingsThatWaited(builder);
        // Devices that were requested meanwhile would have to wait for the whole resync.
        return Hotplugs.plannedSpec(builder.vm()).equals(builder.vm().spec())
                ? SecondServerSearch.searchIfNeeded(builder).build()
                : builder.build();
    }

    /** A health check or boot order may have been pending only because of the new devices. */
    private static void applySettingsThatWaited(VmDecisionBuilder builder) {
        var vm = builder.vm();
        var immediate = ChangeSplitter.immediatePart((Present) builder.state(), vm.requestedSpec());
        var spec =
                vm.spec()
                        .withHealthCheck(immediate.healthCheck())
                        .withBootOrder(immediate.bootOrder());
        if (!spec.equals(vm.spec())) {
            builder.addEvent(new VmEvent.SpecChanged(builder.at(), spec));
        }
        if (vm.pendingChange().isPresent()
                && vm.requestedSpec().equals(spec.withBootOnce(Optional.empty()))) {
            builder.addEvent(new VmEvent.ChangeDeferred(builder.at(), Optional.empty()));
        }
    }
}
