package dev.belay.feature.vm;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.lifecycle.Hotplugs;
import dev.belay.decision.vm.placement.PluggableDevices;
import dev.belay.decision.vm.state.VmState;
import dev.belay.spec.FieldChange;
import java.util.List;
import java.util.Optional;

/**
 * The devices that a running guest is about to get.
 *
 * @param waitsWhile why they are not being added yet
 * @param failure why the last attempt left devices pending
 */
public record AddedDevicesView(
        List<FieldChange> changes, Optional<String> waitsWhile, Optional<String> failure) {
    static Optional<AddedDevicesView> of(VmState.Present state, ClusterView cluster) {
        var vm = state.vm();
        var present =
                vm.hotplug().before().map(counts -> counts.limit(vm.spec())).orElse(vm.spec());
        var changes = FieldChange.between(present, Hotplugs.plannedSpec(vm));
        var failure =
                Optional.of(vm.hotplug().failure())
                        .filter(text ->
                                !text.isEmpty()
                                        && !PluggableDevices.addTo(
                                                        vm, vm.spec(), vm.requestedSpec())
                                                .equals(vm.spec()));
        return changes.isEmpty() && failure.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        new AddedDevicesView(
                                changes,
                                Hotplugs.reasonToWait(state, cluster)
                                        .filter(_ -> !changes.isEmpty()),
                                failure));
    }

    /** Returns sentences to append to the VM's explanation. */
    String explain() {
        return waitsWhile.map(" Its new devices wait while %s."::formatted).orElse("")
                + failure.map(" %s"::formatted).orElse("");
    }
}
