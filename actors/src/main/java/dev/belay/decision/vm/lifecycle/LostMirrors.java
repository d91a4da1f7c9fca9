package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.model.ReplicaId;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Keeps a lost mirror's copy up to date while the guest's own disk cannot replace it (safety rule
 * 47). No write that the mirror missed is acknowledged yet, so the VM can restart there.
 */
final class LostMirrors {
    private LostMirrors() {}

    /**
     * Returns empty if the mirror may be dropped. Waiting is safe, because the loss is reported
     * again.
     *
     * @param beforeRestart ends whatever operation is in progress
     */
    static Optional<VmDecisionBuilder> keepIfLastCopy(
            VmDecisionBuilder builder,
            VmInput loss,
            String reason,
            UnaryOperator<VmDecisionBuilder> beforeRestart) {
        var primary = ReplicaIds.current(builder.state()).orElseThrow();
        if (!PairDisks.isUnreadable(builder.vm(), primary, builder.view())) {
            return Optional.empty();
        }
        // If a disk only hangs, the guest can continue once it responds.
        boolean mustWait =
                (loss instanceof VmInput.ReplicaHung hang && shouldAwait(builder, primary, hang))
                        || PairDisks.onlyHangs(builder.vm(), primary, builder.view())
                        || !ServerEligibility.isEligibleToRun(builder.view(), primary);
        return Optional.of(
                mustWait ? builder : restart(beforeRestart.apply(builder), primary, reason));
    }

    /**
     * A restart on the repaired disk is better than waiting. The report does not show that the
     * mirror still hangs, because it is repeated even after the disk has responded.
     */
    private static boolean shouldAwait(
            VmDecisionBuilder builder, ReplicaId primary, VmInput.ReplicaHung hang) {
        return !PairDisks.isDetached(builder.vm(), primary)
                || !PairDisks.isUnreadable(builder.vm(), hang.replicaId(), builder.view());
    }

    private static VmDecisionBuilder restart(
            VmDecisionBuilder builder, ReplicaId primary, String reason) {
        var cause =
                "%s, and the mirror on server %s was lost: %s"
                        .formatted(
                                PairDisks.fault(builder.vm(), primary, builder.view())
                                        .orElseThrow(),
                                builder.vm().mirror().orElseThrow().server(),
                                reason);
        // A detached copy is on a repaired disk, so the VM may restart in place.
        return VmRecovery.killForRestart(
                builder, primary, cause, !PairDisks.isDetached(builder.vm(), primary));
    }
}
