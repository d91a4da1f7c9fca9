package dev.belay.decision.vm.lifecycle;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.Decision;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.placement.EvacuationPolicy;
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
            return vm.diskLender().isEmpty() ? abortIfDamaged(builder, syncing) : builder;
        }
        return ReplicaIds.syncedPair(builder.state())
                .map(pair ->
                        loserOf(vm, pair)
                                .filter(loser ->
                                        verdictOf(vm, loser) == CopyVerdict.DAMAGED
                                                || !mustAwaitRepair(pair, loser, builder.view()))
                                .map(loser -> leave(builder, loser, reason(vm, loser)))
                                .orElseGet(() -> leavePeerOnFailedDisk(builder, pair)))
                .orElse(builder);
    }

    /**
     * A guest is not moved to a failed disk. If both have failed, whichever is repaired first must
     * still have an up-to-date copy, although its files look deleted while it is unmounted.
     */
    private static boolean mustAwaitRepair(
            ReplicaIds.Pair pair, ReplicaId loser, ClusterView view) {
        return EvacuationPolicy.failedDisk(pair.peer().server(), view).isPresent()
                && (loser.equals(pair.primary())
                        || EvacuationPolicy.failedDisk(pair.primary().server(), view).isPresent());
    }

    /**
     * Returns whether dropping the peer for this report would leave only a copy on a failed disk.
     * The report is repeated, and the primary itself reports any write that the peer misses.
     */
    static boolean mustKeepPeer(Present state, VmInput.DiskFailed report, ClusterView view) {
        return ReplicaIds.syncedPair(state)
                .filter(pair -> pair.peer().equals(report.replicaId()))
                .flatMap(pair -> EvacuationPolicy.failedDisk(pair.primary().server(), view))
                .filter(disk -> !disk.isOnProbation())
                .isPresent();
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
                        && EvacuationPolicy.unhealthyDisk(pair.primary().server(), builder.view())
                                .isEmpty();
        return EvacuationPolicy.failedDisk(server, builder.view())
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
            case Running running -> VmMirror.dropMirrorIfSafe(builder, running, reason);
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
        var winner = loser.equals(state.primary()) ? state.secondary() : state.primary();
        if (!ServerEligibility.canContinueWithoutPeer(builder.view(), winner)) {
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
        return switch (verdictOf(vm, state.replicaId())) {
            case DAMAGED -> VmRecovery.killForRestart(builder, state.replicaId(), reason, true);
            case UNLINKED -> VmMigration.beginIfPossible(builder, state, mirror.server());
            case SOUND, SUSPECT ->
                    VmRecovery.shutDownToRestartElsewhere(builder, state.replicaId(), reason);
        };
    }
}
