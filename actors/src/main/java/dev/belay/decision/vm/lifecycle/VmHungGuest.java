package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import java.util.Optional;

/** Restarts a VM whose health check has failed. */
final class VmHungGuest {
    private VmHungGuest() {}

    /** Returns empty unless the report calls for a restart. */
    static Optional<Decision<VmEvent, VmAction>> restartIfDue(
            VmState.Present state, VmDecisionContext context, VmInput.GuestHealthReported report) {
        var replicaId = report.replicaId();
        return report.problem()
                .filter(_ ->
                        ReplicaIds.current(state).equals(Optional.of(replicaId))
                                && ServerEligibility.isEligibleToRun(context.view(), replicaId))
                .filter(_ ->
                        HealthRestarts.shouldRestart(
                                state, report.verdict(), context.view(), context.at()))
                .map(problem ->
                        VmRecovery.killHungGuest(
                                        withoutSecondary(state, context, problem),
                                        replicaId,
                                        problem)
                                .build());
    }

    /** A takeover would not help, because the secondary's guest is hung too. */
    private static VmDecisionBuilder withoutSecondary(
            VmState.Present state, VmDecisionContext context, String reason) {
        return switch (state) {
            case VmState.Lockstep pair -> VmSolo.makePrimaryWinner(context, pair, reason);
            case VmState.Syncing sync ->
                    VmPairing.abortSync(new VmDecisionBuilder(context, state), sync, reason, true);
            default -> new VmDecisionBuilder(context, state);
        };
    }
}
