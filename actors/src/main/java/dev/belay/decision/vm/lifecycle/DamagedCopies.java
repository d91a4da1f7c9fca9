package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.placement.EvacuationPolicy;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.placement.ServerEligibility;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.model.ReplicaId;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Takes a running VM off the worse copy of its disks, so that a resync rebuilds that copy from the
 * better one (safety rule 47). The reaction follows from the state, so each tick retries it.
 */
final class DamagedCopies {
    private DamagedCopies() {}

    /** Returns empty if there is nothing to do, or if it cannot be done yet. */
    static Optional<Decision<VmEvent, VmAction>> onTick(Present state, VmDecisionContext context) {
        return Optional.of(react(new VmDecisionBuilder(context, state)).build())
                .filter(Decision.Accepted.class::isInstance);
    }

    static VmDecisionBuilder react(VmDecisionBuilder builder) {
        var vm = builder.vm();
        if (builder.state() instanceof Syncing syncing) {
            return PairDisks.detachment(vm, syncing.secondary())
                    .map(reason -> VmPairing.abortSync(builder, syncing, reason, false))
                    .orElseGet(() ->
                            vm.diskLender().isEmpty() ? abortIfDamaged(builder, syncing) : builder);
        }
        if (builder.state() instanceof Running running && hasNoOpenCopy(running, builder.view())) {
            return VmRecovery.killForRestart(
                    builder,
                    running.replicaId(),
                    "each disk that it could use was mounted again while it was in use",
                    vm.mirror().isPresent());
        }
        return ReplicaIds.syncedPair(builder.state())
                .map(pair ->
                        loserOf(vm, pair)
                                .filter(loser ->
                                        verdictOf(vm, loser) == CopyVerdict.DAMAGED
                                                || !mustAwaitRepair(
                                                        vm, pair, loser, builder.view()))
                                .map(loser -> leave(builder, loser, reason(vm, loser)))
                                .orElseGet(() -> leaveFaultyDisk(builder, pair)))
                .orElse(builder);
    }

    /** No repair can help such a guest, whose next request would fail. */
    private static boolean hasNoOpenCopy(Running state, ClusterView view) {
        var vm = state.vm();
        return vm.mirror().stream().allMatch(mirror -> PairDisks.isDetached(vm, mirror))
                && (vm.diskLender().isPresent() || PairDisks.isDetached(vm, state.replicaId()))
                && ServerEligibility.isEligibleToRun(view, state.replicaId());
    }

    /**
     * A guest is not moved to a failed disk. If both have failed, whichever is repaired first must
     * still have an up-to-date copy, although its files look deleted while it is unmounted.
     */
    private static boolean mustAwaitRepair(
            Vm vm, ReplicaIds.Pair pair, ReplicaId loser, ClusterView view) {
        return PairDisks.isFaulty(vm, pair.peer(), view)
                && (loser.equals(pair.primary()) || PairDisks.isFaulty(vm, pair.primary(), view));
    }

    /** Only a resync opens a detached copy again, and it needs a source that can be read. */
    private static VmDecisionBuilder leaveFaultyDisk(
            VmDecisionBuilder builder, ReplicaIds.Pair pair) {
        var vm = builder.vm();
        var view = builder.view();
        return PairDisks.detachment(vm, pair.peer())
                .filter(_ ->
                        !PairDisks.isUnreadable(vm, pair.primary(), view)
                                && verdictOf(vm, pair.primary()) != CopyVerdict.DAMAGED)
                .map(reason -> leave(builder, pair.peer(), reason))
                .or(() ->
                        PairDisks.detachment(vm, pair.primary())
                                .filter(_ -> !PairDisks.isFaulty(vm, pair.peer(), view))
                                .map(reason -> leave(builder, pair.primary(), reason)))
                .orElseGet(() -> leavePeerOnFailedDisk(builder, pair));
    }

    /**
     * An idle guest makes no write that would fail there. Its peer would count as protection, and
     * keep files open that stay unusable after the disk is repaired. A disk on probation therefore
     * counts as failed too.
     */
    private static VmDecisionBuilder leavePeerOnFailedDisk(
            VmDecisionBuilder builder, ReplicaIds.Pair pair) {
        var server = pair.peer().server();
        boolean isPrimarySound =
                verdictOf(builder.vm(), pair.primary()) == CopyVerdict.SOUND
                        && !PairDisks.isDetached(builder.vm(), pair.primary())
                        && EvacuationPolicy.unhealthyDisk(pair.primary().server(), builder.view())
                                .isEmpty();
        return PairDisks.failedDisk(server, builder.view())
                .filter(_ -> isPrimarySound)
                .map(disk ->
                        "on server %s, %s"
                                .formatted(server, ServerExplanation.unhealthyReason(disk)))
                .map(reason -> leave(builder, pair.peer(), reason))
                .orElse(builder);
    }

    private static VmDecisionBuilder leave(
            VmDecisionBuilder builder, ReplicaId loser, String reason) {
        return switch (builder.state()) {
            case Lockstep lockstep -> split(builder, lockstep, loser, reason);
            case Running running when loser.equals(running.replicaId()) ->
                    leaveOwnCopy(builder, running, reason);
            case Running running -> VmMirror.dropFailedMirror(builder, running, reason);
            default -> builder;
        };
    }

    /**
     * If both files are known to be unlinked, the peer's is rebuilt from the primary's open file.
     * If both copies are damaged, nothing is gained.
     */
    private static Optional<ReplicaId> loserOf(Vm vm, ReplicaIds.Pair pair) {
        var primary = verdictOf(vm, pair.primary());
        var peer = verdictOf(vm, pair.peer());
        if (primary.isLost() && primary.isWorseThan(peer)) {
            return Optional.of(pair.primary());
        }
        if (peer.isLost()) {
            return Optional.of(pair.peer()).filter(_ -> primary != CopyVerdict.DAMAGED);
        }
        var disputeLoser = vm.copyHealth().dispute().flatMap(CopyHealth.Dispute::loser);
        return Stream.of(pair.primary(), pair.peer())
                .filter(replica -> disputeLoser.equals(Optional.of(replica.server())))
                .findFirst();
    }

    private static CopyVerdict verdictOf(Vm vm, ReplicaId replica) {
        return vm.copyHealth().checkOf(replica).verdict();
    }

    private static String reason(Vm vm, ReplicaId loser) {
        var check = vm.copyHealth().checkOf(loser);
        return check.verdict().isLost()
                ? "the disk copy on %s is damaged: %s".formatted(loser.server(), check.reason())
                : "verification found that the disk copy on %s needs a repair"
                        .formatted(loser.server());
    }

    private static VmDecisionBuilder abortIfDamaged(VmDecisionBuilder builder, Syncing state) {
        var vm = state.vm();
        if (verdictOf(vm, state.primary()) == CopyVerdict.DAMAGED) {
            return VmPairing.abortSync(builder, state, reason(vm, state.primary()), false);
        }
        return Stream.concat(Stream.of(state.secondary()), state.outgoingMirror().stream())
                .filter(peer -> verdictOf(vm, peer).isLost())
                .findFirst()
                .map(peer -> VmPairing.abortSync(builder, state, reason(vm, peer), false))
                .orElse(builder);
    }

    private static VmDecisionBuilder split(
            VmDecisionBuilder builder, Lockstep state, ReplicaId loser, String reason) {
        var winner = state.peerOf(loser);
        if (!ServerEligibility.canContinueWithoutPeer(builder.view(), winner)
                || UnusableSurvivors.isUnusable(state, winner, builder.context())) {
            return builder;
        }
        VmRecovery.beginPlannedFailover(builder, state.primary(), reason);
        return VmSolo.goSolo(builder.addFailoverStep(reason), winner, loser, reason);
    }

    /**
     * A VM that also has other kinds of disks cannot borrow the mirror's. It migrates if its open
     * file is merely unlinked. Otherwise it restarts, because a migration would sync the worse copy
     * over the mirror.
     */
    private static VmDecisionBuilder leaveOwnCopy(
            VmDecisionBuilder builder, Running state, String reason) {
        var vm = state.vm();
        var mirror = vm.mirror().orElseThrow();
        if (!ServerEligibility.canContinueWithoutPeer(builder.view(), mirror)
                || !ServerEligibility.isEligibleToRun(builder.view(), state.replicaId())) {
            return builder;
        }
        if (PairEligibility.areAllDisksMirrored(vm)) {
            return BorrowedDisks.borrowDisks(builder, state.replicaId(), mirror, reason);
        }
        if (PairDisks.isDetached(vm, state.replicaId())) {
            // A shutdown would stall at its first write.
            return VmRecovery.killForRestart(builder, state.replicaId(), reason, true);
        }
        return switch (verdictOf(vm, state.replicaId())) {
            case DAMAGED -> VmRecovery.killForRestart(builder, state.replicaId(), reason, true);
            case UNLINKED -> VmMigration.beginIfPossible(builder, state, mirror.server());
            case SOUND, SUSPECT ->
                    VmRecovery.shutDownToRestartElsewhere(builder, state.replicaId(), reason);
        };
    }
}
