package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.OutdatedCopyEligibility;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DesiredState;
import java.util.List;

/** Starts a VM from the copy of its disks that an operator has chosen (safety rule 35). */
final class OutdatedCopyStart {
    private OutdatedCopyStart() {}

    static Decision<VmEvent, VmAction> decide(
            Present state, VmDecisionBuilder builder, VmInput.StartFromOutdatedCopy request) {
        var vm = state.vm();
        var server = request.server();
        var refusal =
                (request.acceptsAsIs()
                                ? OutdatedCopyEligibility.vmChoiceRefusal(state, builder.view())
                                : OutdatedCopyEligibility.vmRefusal(state, builder.view()))
                        .or(() ->
                                (request.acceptsAsIs()
                                                ? OutdatedCopyEligibility.choiceRefusal(
                                                        vm, server, builder.view())
                                                : OutdatedCopyEligibility.serverRefusal(
                                                        vm, server, builder.view()))
                                        .map(reason ->
                                                "The copy on %s cannot be used: %s"
                                                        .formatted(server, reason)));
        if (refusal.isPresent()) {
            return Decision.conflict(refusal.get());
        }
        // Each sync has a new epoch, so an unchanged epoch means no sync since the copy's check.
        if (!vm.epoch().equals(request.baseEpoch())
                || !vm.spec().equals(request.baseSpec())
                || !vm.diskHistory().ownsDisksOfEpoch(request.firstEpoch())) {
            return Decision.conflict(
                    "VM '%s' changed while its copies were being checked. Review it and try again"
                            .formatted(state.name()));
        }
        if (state instanceof VmState.BackingOff(_, var last, _)) {
            builder.addAction(new VmAction.Release(last.server(), last.epoch()));
        }
        if (!vm.shouldRun()) {
            builder.addEvent(
                    new VmEvent.DesiredStateChanged(builder.at(), DesiredState.RUNNING, false));
        }
        builder.addFailoverStep(
                        "an operator chose the %scopy on %s"
                                .formatted(request.acceptsAsIs() ? "" : "outdated ", server))
                .addEvent(
                        new VmEvent.OutdatedCopyChosen(
                                builder.at(),
                                server,
                                request.firstEpoch(),
                                request.acceptsAsIs(),
                                request.damage()));
        return VmPlacement.placeOrStop(builder, List.of()).build();
    }
}
