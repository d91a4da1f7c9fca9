package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.ReplicaId;
import java.util.Optional;

/**
 * Keeps a lost mirror's copy up to date while the guest's own disk cannot replace it (safety rule
 * 47). No write that the mirror missed is acknowledged yet, so the VM can restart there.
 */
final class LostMirrors {
    private LostMirrors() {}

    /**
     * Returns empty if the mirror may be dropped. Waiting is safe, because the loss is reported
     * again.
     */
    static Optional<VmDecisionBuilder> keepIfLastCopy(
            VmDecisionBuilder builder, VmInput loss, String reason) {
        var primary = ReplicaIds.current(builder.state()).orElseThrow();
        if (!PairDisks.isUnreadable(builder.vm(), primary, builder.view())) {
            return Optional.empty();
        }
        // If either disk only hangs, the guest can continue once that disk responds.
        boolean mustWait =
                loss instanceof VmInput.ReplicaHung
                        || PairDisks.onlyHangs(builder.vm(), primary, builder.view())
                        || !ServerEligibility.isEligibleToRun(builder.view(), primary);
        return Optional.of(mustWait ? builder : restart(builder, primary, reason));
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
        if (builder.state() instanceof Syncing conversion) {
            MirrorConversion.abandon(builder, conversion, reason);
        }
        // A detached copy is on a repaired disk, so the VM may restart in place.
        return VmRecovery.killForRestart(
                builder, primary, cause, !PairDisks.isDetached(builder.vm(), primary));
    }
}
