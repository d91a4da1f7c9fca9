package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.GuestChecks;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm.Problem;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.OnPowerOff;
import java.util.List;
import java.util.Optional;

/** Handles changes that originate in the guest: powering off, and health problems. */
final class VmGuestEvents {
    private VmGuestEvents() {}

    /**
     * Treats a shutdown from inside the guest as a stop request if the VM's power-off policy is
     * {@code STOP}.
     */
    static VmDecisionBuilder applyPowerOffPolicy(VmDecisionBuilder builder, ReplicaId replicaId) {
        return builder.vm().shouldRun()
                        && builder.vm().spec().shutdown().onPowerOff() == OnPowerOff.STOP
                ? builder.addEvent(new VmEvent.GuestPoweredOff(builder.at(), replicaId))
                : builder;
    }

    /** Terminates a QEMU process that did not exit when its guest powered off. */
    static VmDecisionBuilder terminateAfterPowerOff(
            VmDecisionBuilder builder, ReplicaId replicaId) {
        return applyPowerOffPolicy(builder, replicaId)
                .addEvent(
                        new VmEvent.StopBegan(
                                builder.at(),
                                replicaId,
                                true,
                                false,
                                VmEventHandler.POWERED_OFF_REASON))
                .addAction(new VmAction.StopReplica(replicaId, true));
    }

    static Decision<VmEvent, VmAction> onHealthReported(
            Present state, VmDecisionContext context, VmInput.GuestHealthReported report) {
        var recorded = state.vm().problem();
        if (ReplicaIds.isDownOrFailingOver(state)
                || !ReplicaIds.current(state).equals(Optional.of(report.replicaId()))
                || (recorded.map(Problem::description).equals(report.problem())
                        && recorded.flatMap(Problem::verdict).equals(report.verdict()))) {
            return VmDecisionBuilder.ignored("the health report is outdated or contains no change");
        }
        return new VmDecisionBuilder(context, state)
                .addEvent(
                        report.problem()
                                .<VmEvent>map(description ->
                                        new VmEvent.ProblemBegan(
                                                context.at(),
                                                report.replicaId(),
                                                description,
                                                report.verdict()))
                                .orElseGet(() ->
                                        new VmEvent.ProblemEnded(context.at(), report.replicaId())))
                .build();
    }

    static Decision<VmEvent, VmAction> onCheckSeen(
            Present state, VmDecisionContext context, VmInput.GuestCheckSeen report) {
        return context.recordsPassedChecks()
                        && !ReplicaIds.isDownOrFailingOver(state)
                        && ReplicaIds.current(state).equals(Optional.of(report.replicaId()))
                        && GuestChecks.isExpectedToPass(state.vm())
                        && report.hasPassed() != GuestChecks.hasPassed(state.vm())
                ? new VmDecisionBuilder(context, state)
                        .addEvent(new VmEvent.GuestCheckChanged(context.at(), report.hasPassed()))
                        .build()
                : VmDecisionBuilder.ignored("the report is outdated or contains no change");
    }

    /** Returns an action that polls the guest's health, if the guest has a problem. */
    static List<VmAction> pendingActions(Present state) {
        return state.vm().problem().isPresent()
                        && !ReplicaIds.isDownOrFailingOver(state)
                        && !(state instanceof Stopping)
                ? ReplicaIds.current(state).<VmAction>map(VmAction.CheckGuestHealth::new).stream()
                        .toList()
                : List.of();
    }
}
