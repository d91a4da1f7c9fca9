package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.applyEvents;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Invariants that hold for every accepted decision of the VM state machine.
 *
 * <p>A replica is the VM's process on one server, and each new replica gets the next epoch number.
 * When a pair of replicas splits, the winner continues alone ("solo") and the loser is terminated.
 *
 * <p>A mirror is a replica that only keeps a copy of the disks. If the guest uses that copy instead
 * of its local disks, the mirror is called the disk lender.
 */
public final class VmDecisionInvariants {
    private VmDecisionInvariants() {}

    public static void check(
            VmState initialState, VmInput input, Accepted<VmEvent, VmAction> decision) {
        var state = initialState;
        Optional<ReplicaId> activeReplicaId = ReplicaIds.current(initialState);
        Optional<ReplicaId> grantedReplicaId = Optional.empty();
        for (var event : decision.events()) {
            var previousEpoch = VmStateMachine.lastEpoch(state);
            var previousState = state;
            state = VmEventHandler.apply(state, event);
            assertRefusalKindsMatchTexts(state);
            switch (event) {
                case VmEvent.StartGranted(_, var replicaId) -> {
                    var upToDate = upToDateServers(previousState);
                    assertThat(upToDate.isEmpty() || upToDate.contains(replicaId.server()))
                            .as("%s is on a server with up-to-date disks: %s", replicaId, upToDate)
                            .isTrue();
                    assertThat(activeReplicaId)
                            .as(
                                    "no other replica may be active when %s is permitted to run",
                                    replicaId)
                            .isEmpty();
                    assertThat(replicaId.epoch())
                            .as("the epoch increases by one")
                            .isEqualTo(previousEpoch.next());
                    assertThat(VmStateMachine.lastEpoch(state)).isEqualTo(replicaId.epoch());
                    activeReplicaId = Optional.of(replicaId);
                    grantedReplicaId = activeReplicaId;
                }
                case VmEvent.ReplicaEnded(_, var replicaId, _, _) -> {
                    assertThat(activeReplicaId).contains(replicaId);
                    assertThat(isTerminationReport(input, replicaId))
                            .as("%s must show that %s has terminated", input, replicaId)
                            .isTrue();
                    assertOtherCopiesOutdated(state, previousState, replicaId);
                    activeReplicaId = Optional.empty();
                }
                case VmEvent.StartFailed(_, var replicaId, _, _) -> {
                    assertThat(activeReplicaId).contains(replicaId);
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    VmInput.ReplicaStartFailed.class,
                                    failed -> {
                                        assertThat(failed.replicaId()).isEqualTo(replicaId);
                                        assertThat(failed.neverRan()).isTrue();
                                    });
                    assertThat(upToDateServers(state)).isEqualTo(upToDateServers(previousState));
                    activeReplicaId = Optional.empty();
                }
                case VmEvent.FailoverBegan(_, _, _, var lostReplica, var needsFencing, _)
                        when needsFencing
                                && (previousState instanceof VmState.Starting
                                        || previousState instanceof VmState.Stopping) ->
                        assertOtherCopiesOutdated(state, previousState, lostReplica);
                case VmEvent.VmStarted(_, var replicaId, _) -> {
                    assertThat(mirror(previousState)).isEmpty();
                    assertOtherCopiesOutdated(state, previousState, replicaId);
                }
                case VmEvent.LossProved(_, var replicaId, _) -> {
                    assertThat(activeReplicaId).contains(replicaId);
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    VmInput.FenceProved.class,
                                    proved -> {
                                        assertThat(proved.server()).isEqualTo(replicaId.server());
                                        assertThat(
                                                        replicaId
                                                                .incarnation()
                                                                .isAfter(proved.incarnation()))
                                                .isFalse();
                                    });
                    activeReplicaId = Optional.empty();
                }
                case VmEvent.PairGranted(_, var primary, var secondary, _) -> {
                    assertThat(
                                    VmStateMachine.vmOf(state).isChangingHardware()
                                            && diskLender(previousState).isEmpty())
                            .as("no second disk copy may be created during a resize")
                            .isFalse();
                    assertThat(activeReplicaId).contains(primary);
                    // A VM with a disk lender may pair only with that lender. No new epoch is
                    // granted in that case.
                    assertThat(diskLender(previousState).orElse(secondary)).isEqualTo(secondary);
                    assertThat(secondary.epoch())
                            .isEqualTo(
                                    diskLender(previousState).isPresent()
                                            ? previousEpoch
                                            : previousEpoch.next());
                    assertThat(secondary.server()).isNotEqualTo(primary.server());
                }
                case VmEvent.LockstepReached(_, var primary, var secondary) ->
                        assertThat(input)
                                .isInstanceOfSatisfying(
                                        VmInput.SyncConfirmed.class,
                                        confirmed -> {
                                            assertThat(confirmed.primary()).isEqualTo(primary);
                                            assertThat(confirmed.secondary()).isEqualTo(secondary);
                                        });
                case VmEvent.MirrorReached(_, var primary, var mirror) -> {
                    assertThat(input).isEqualTo(new VmInput.SyncConfirmed(primary, mirror));
                    assertThat(previousState)
                            .isInstanceOfSatisfying(
                                    VmState.Syncing.class,
                                    syncing -> {
                                        assertThat(syncing.purpose()).isEqualTo(PairPurpose.MIRROR);
                                        assertThat(syncing.primary()).isEqualTo(primary);
                                        assertThat(syncing.secondary()).isEqualTo(mirror);
                                    });
                    assertThat(upToDateServers(state))
                            .containsOnly(primary.server(), mirror.server());
                    assertThat(mirror(state)).contains(mirror);
                }
                // After this event, the mirror's disk copy receives no more writes but still counts
                // as up to date. That is safe only if the guest has already stopped.
                case VmEvent.MirrorEnded(_, var primary, var mirror, _) -> {
                    assertThat(mirror(previousState)).contains(mirror);
                    assertThat(mirror(state)).isEmpty();
                    assertThat(previousState)
                            .isInstanceOfAny(VmState.Waiting.class, VmState.FailingOver.class);
                    assertThat(upToDateServers(state))
                            .isSubsetOf(primary.server(), mirror.server());
                    assertThat(upToDateServers(state)).contains(mirror.server());
                }
                case VmEvent.LocalDisksOutdated(_, var primary, var mirror, _) -> {
                    assertThat(activeReplicaId).contains(primary);
                    assertThat(mirror(previousState)).contains(mirror);
                    assertThat(diskLender(previousState)).isEmpty();
                    assertThat(diskLender(state)).contains(mirror);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when diskLender(previousState).isPresent() -> {
                    assertThat(input).isEqualTo(new VmInput.GuestMemorySent(loser, winner));
                    assertThat(activeReplicaId).contains(loser);
                    assertThat(diskLender(previousState)).contains(winner);
                    assertThat(upToDateServers(state)).isEqualTo(Set.of(winner.server()));
                    assertThat(VmStateMachine.vmOf(state).terminatingReplicas()).contains(loser);
                    activeReplicaId = Optional.of(winner);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when mirror(previousState).isPresent() -> {
                    assertThat(activeReplicaId)
                            .as("only the replica that runs the guest can win")
                            .contains(winner);
                    assertThat(mirror(previousState)).contains(loser);
                    assertThat(upToDateServers(state)).isEqualTo(Set.of(winner.server()));
                    assertThat(VmStateMachine.vmOf(state).terminatingReplicas()).contains(loser);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when previousState instanceof VmState.Syncing syncing -> {
                    assertThat(syncing.purpose()).isEqualTo(PairPurpose.MIGRATION);
                    assertThat(input).isEqualTo(new VmInput.SyncConfirmed(loser, winner));
                    assertThat(winner).isEqualTo(syncing.secondary());
                    assertThat(loser).isEqualTo(syncing.primary());
                    assertThat(VmStateMachine.vmOf(state).terminatingReplicas()).contains(loser);
                    activeReplicaId = Optional.of(winner);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _) -> {
                    assertThat(previousState)
                            .isInstanceOfSatisfying(
                                    VmState.Lockstep.class,
                                    pair ->
                                            assertThat(List.of(winner, loser))
                                                    .containsExactlyInAnyOrder(
                                                            pair.primary(), pair.secondary()));
                    assertThat(upToDateServers(state)).isEqualTo(Set.of(winner.server()));
                    activeReplicaId = Optional.of(winner);
                }
                case VmEvent.LoserEnded(_, var replicaId, _) -> {
                    assertThat(VmStateMachine.vmOf(previousState).terminatingReplicas())
                            .contains(replicaId);
                    assertThat(
                                    previousState instanceof VmState.FailingOver
                                            ? input.equals(
                                                    new VmInput.DeadlineExtensionExpired(replicaId))
                                            : isTerminationReport(input, replicaId)
                                                    || reportsNewerReplica(input, replicaId)
                                                    || input instanceof VmInput.ServerLost
                                                    || input instanceof VmInput.FenceProved)
                            .as("%s must show that %s has terminated", input, replicaId)
                            .isTrue();
                }
                case VmEvent.VmReverted _ -> {
                    assertThat(activeReplicaId).isEmpty();
                    assertThat(upToDateServers(state)).isEmpty();
                    assertThat(
                                    VmStateMachine.vmOf(state)
                                            .diskHistory()
                                            .ownsDisksOfEpoch(previousEpoch))
                            .as("a reverted VM must not own an old disk copy")
                            .isFalse();
                }
                case VmEvent.OutdatedCopyChosen chosen -> {
                    assertThat(activeReplicaId).isEmpty();
                    assertThat(upToDateServers(state)).containsExactly(chosen.server());
                }
                case VmEvent.ReplicationChanged _,
                        VmEvent.CopyChecked _,
                        VmEvent.CopyKept _,
                        VmEvent.CopiesClosed _,
                        VmEvent.ComparisonCanceled _,
                        VmEvent.DataConfirmed _,
                        VmEvent.GuestCheckChanged _,
                        VmEvent.CopiesCompared _,
                        VmEvent.CopyIncidentRecorded _ -> {
                    assertThat(upToDateServers(state))
                            .as("%s must outdate nothing", event)
                            .isEqualTo(upToDateServers(previousState));
                    assertThat(VmStateMachine.lastEpoch(state)).isEqualTo(previousEpoch);
                }
                case VmEvent.DiskGrowthEnded _ -> assertThat(upToDateServers(state)).hasSize(1);
                case VmEvent.HotplugEnded _ ->
                        assertThat(VmStateMachine.vmOf(state).mirror()).isEmpty();
                case VmEvent.FailoverEnded(_, var report) -> {
                    assertThat(report.steps()).isNotEmpty();
                    boolean stopRequested =
                            report.steps().getLast().description().startsWith("stop requested");
                    assertThat(report.endedAt().isPresent() && report.to().isPresent())
                            .as("a failover ends with a restart or a stop request: %s", report)
                            .isNotEqualTo(stopRequested);
                }
                default ->
                        assertThat(VmStateMachine.lastEpoch(state))
                                .as("%s", event)
                                .isEqualTo(previousEpoch);
            }
            assertThat(ReplicaIds.current(state))
                    .as("the active replica after %s", event)
                    .isEqualTo(activeReplicaId);
            if (state instanceof VmState.Present present) {
                assertThat(
                                present.vm().mirror().isEmpty()
                                        || present instanceof VmState.Running
                                        || present instanceof VmState.Stopping
                                        || present instanceof VmState.FailingOver
                                        || present instanceof VmState.Pairing
                                        || (present instanceof VmState.Syncing
                                                && diskLender(present).isPresent())
                                        || present instanceof VmState.Waiting)
                        .as("this state must not have a mirror: %s", state)
                        .isTrue();
                assertThat(present.vm().terminatingReplicas())
                        .as("a terminating replica never becomes active again: %s", state)
                        .noneMatch(replicaId ->
                                ReplicaIds.current(present).filter(replicaId::equals).isPresent()
                                        || ReplicaIds.secondary(present)
                                                .filter(replicaId::equals)
                                                .isPresent());
            }
        }
        assertThat(mirror(state).isEmpty() || ReplicaIds.current(state).isPresent())
                .as("a mirror requires an active replica: %s", state)
                .isTrue();
        for (var action : decision.actions()) {
            switch (action) {
                case VmAction.StartReplica(var replicaId, _, _) ->
                        assertThat(grantedReplicaId).contains(replicaId);
                case VmAction.StopReplica(var replicaId, _) ->
                        assertThat(
                                        replicaId
                                                .epoch()
                                                .isAfter(VmStateMachine.lastEpoch(initialState)))
                                .isFalse();
                case VmAction.GoSolo(var winner, var loser) -> {
                    assertThat(activeReplicaId).as("%s", action).contains(winner);
                    assertThat(loser).isNotEqualTo(winner);
                    assertThat(ReplicaIds.secondary(state)).isNotEqualTo(Optional.of(loser));
                    assertThat(ReplicaIds.secondary(state).isEmpty() || mirror(state).isPresent())
                            .as("%s on %s", action, state)
                            .isTrue();
                }
                case VmAction.PrepareSecondary(var secondary, var primary, _, _, _) -> {
                    assertThat(activeReplicaId).contains(primary);
                    assertThat(ReplicaIds.secondary(state)).contains(secondary);
                }
                // The secondary is asked to confirm the sync only after the primary has reported
                // completion. The secondary's reply therefore means that both sides are done
                // (safety rule 22).
                case VmAction.AwaitSync(var secondary, var primary) ->
                        assertThat(input)
                                .isInstanceOfSatisfying(
                                        VmInput.SyncCompleted.class,
                                        completed -> {
                                            assertThat(completed.primary()).isEqualTo(primary);
                                            assertThat(completed.secondary()).isEqualTo(secondary);
                                        });
                case VmAction.StartSync(var primary, var secondary, _) -> {
                    assertThat(activeReplicaId).contains(primary);
                    assertThat(ReplicaIds.secondary(state)).contains(secondary);
                }
                default -> {}
            }
        }
        assertThat(applyEvents(initialState, decision.events()))
                .as("state after replaying the events")
                .isEqualTo(state);
    }

    /**
     * Asserts that a disk copy no longer counts as up to date if it may have missed a guest write.
     */
    private static void assertOtherCopiesOutdated(VmState after, VmState before, ReplicaId writer) {
        if (VmStateMachine.vmOf(after).spec().isMirrored()) {
            var expected =
                    Stream.concat(
                                    diskLender(before).isPresent()
                                            ? Stream.of()
                                            : Stream.of(writer),
                                    mirror(before).stream())
                            .map(ReplicaId::server)
                            .collect(Collectors.toSet());
            assertThat(upToDateServers(after))
                    .as("up-to-date servers after %s may have written", writer)
                    .isEqualTo(expected);
        }
    }

    private static Optional<ReplicaId> diskLender(VmState state) {
        return state instanceof VmState.Present present
                ? present.vm().diskLender()
                : Optional.empty();
    }

    private static Optional<ReplicaId> mirror(VmState state) {
        return state instanceof VmState.Present present ? present.vm().mirror() : Optional.empty();
    }

    private static Set<ServerName> upToDateServers(VmState state) {
        return state instanceof VmState.Present present ? present.vm().upToDateServers() : Set.of();
    }

    private static boolean reportsNewerReplica(VmInput input, ReplicaId replicaId) {
        return input instanceof VmInput.ReplicaStarted(var newer, _, _)
                && newer.server().equals(replicaId.server())
                && newer.incarnation().equals(replicaId.incarnation())
                && newer.epoch().isAfter(replicaId.epoch());
    }

    private static boolean isTerminationReport(VmInput input, ReplicaId replicaId) {
        return switch (input) {
            case VmInput.ReplicaGone(var terminated, _, _) -> terminated.equals(replicaId);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(replicaId);
            default -> false;
        };
    }

    /** During an update, a kind that Belay 0.4.0 would not infer from the text cannot be stored. */
    private static void assertRefusalKindsMatchTexts(VmState state) {
        List<PlacementRefusal> refusals =
                switch (state) {
                    case VmState.Waiting waiting -> waiting.refusals();
                    case VmState.Placing placing -> placing.refusals();
                    case VmState.Pairing pairing -> pairing.refusals();
                    case VmState.Present other -> other.vm().pairingAttempts().refusals();
                    default -> List.of();
                };
        for (var refusal : refusals) {
            assertThat(refusal.kind())
                    .as(refusal.reason())
                    .isEqualTo(
                            refusal.reason()
                                            .equals(
                                                    RefusalReason.maintenance(refusal.server())
                                                            .text())
                                    ? RefusalReason.Kind.MAINTENANCE
                                    : refusal.reason().matches("only -?\\d+ MiB of .*")
                                            ? RefusalReason.Kind.MEMORY
                                            : RefusalReason.Kind.OTHER);
        }
    }
}
