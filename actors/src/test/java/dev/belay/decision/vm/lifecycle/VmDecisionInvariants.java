package dev.belay.decision.vm.lifecycle;

import static dev.belay.decision.Samples.applyEvents;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Invariants that hold for every accepted decision of the VM state machine.
 *
 * <p>A {@link RunRight} permits one replica (the VM's process on one server) to run. A mirror is a
 * second server's copy of the disks. It is called the disk lender while the guest runs on that copy
 * alone. When a pair of replicas splits, the winner continues solo and the loser is terminated.
 */
public final class VmDecisionInvariants {
    private VmDecisionInvariants() {}

    public static void check(
            VmState initialState, VmInput input, Accepted<VmEvent, VmAction> decision) {
        var state = initialState;
        Optional<RunRight> activeRunRight = RunRights.current(initialState);
        Optional<RunRight> grantedRunRight = Optional.empty();
        for (var event : decision.events()) {
            var epochBeforeEvent = VmStateMachine.lastEpoch(state);
            var stateBeforeEvent = state;
            state = VmEventHandler.apply(state, event);
            switch (event) {
                case VmEvent.RunRightGranted(_, var runRight) -> {
                    var upToDate = upToDateServers(stateBeforeEvent);
                    assertThat(upToDate.isEmpty() || upToDate.contains(runRight.server()))
                            .as("%s is on a server with up-to-date disks: %s", runRight, upToDate)
                            .isTrue();
                    assertThat(activeRunRight)
                            .as("no other run right may be active when %s is granted", runRight)
                            .isEmpty();
                    assertThat(runRight.epoch())
                            .as("the epoch increases by one")
                            .isEqualTo(epochBeforeEvent.next());
                    assertThat(VmStateMachine.lastEpoch(state)).isEqualTo(runRight.epoch());
                    activeRunRight = Optional.of(runRight);
                    grantedRunRight = activeRunRight;
                }
                case VmEvent.ReplicaEnded(_, var runRight, _, _) -> {
                    assertThat(activeRunRight).contains(runRight);
                    assertThat(isTerminationReport(input, runRight))
                            .as("%s must show that %s has terminated", input, runRight)
                            .isTrue();
                    assertOtherCopiesOutdated(state, stateBeforeEvent, runRight);
                    activeRunRight = Optional.empty();
                }
                case VmEvent.StartFailed(_, var runRight, _, _) -> {
                    assertThat(activeRunRight).contains(runRight);
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    VmInput.ReplicaStartFailed.class,
                                    failed -> {
                                        assertThat(failed.runRight()).isEqualTo(runRight);
                                        assertThat(failed.neverRan()).isTrue();
                                    });
                    assertThat(upToDateServers(state)).isEqualTo(upToDateServers(stateBeforeEvent));
                    activeRunRight = Optional.empty();
                }
                case VmEvent.FailoverBegan(_, _, _, var lostReplica, var fencing)
                        when fencing
                                && (stateBeforeEvent instanceof VmState.Starting
                                        || stateBeforeEvent instanceof VmState.Stopping) ->
                        assertOtherCopiesOutdated(state, stateBeforeEvent, lostReplica);
                case VmEvent.VmStarted(_, var runRight, _) -> {
                    assertThat(mirror(stateBeforeEvent)).isEmpty();
                    assertOtherCopiesOutdated(state, stateBeforeEvent, runRight);
                }
                case VmEvent.LossProved(_, var runRight, _) -> {
                    assertThat(activeRunRight).contains(runRight);
                    assertThat(input)
                            .isInstanceOfSatisfying(
                                    VmInput.FenceProved.class,
                                    proved -> {
                                        assertThat(proved.server()).isEqualTo(runRight.server());
                                        assertThat(
                                                        runRight.incarnation()
                                                                .isAfter(proved.incarnation()))
                                                .isFalse();
                                    });
                    activeRunRight = Optional.empty();
                }
                case VmEvent.PairGranted(_, var primary, var secondary) -> {
                    assertThat(
                                    VmStateMachine.vm(state).isGrowing()
                                            && diskLender(stateBeforeEvent).isEmpty())
                            .as("no second disk copy may be created during a resize")
                            .isFalse();
                    assertThat(activeRunRight).contains(primary);
                    // A VM with a disk lender may pair only with that lender, which keeps its
                    // epoch.
                    assertThat(diskLender(stateBeforeEvent).orElse(secondary)).isEqualTo(secondary);
                    assertThat(secondary.epoch())
                            .isEqualTo(
                                    diskLender(stateBeforeEvent).isPresent()
                                            ? epochBeforeEvent
                                            : epochBeforeEvent.next());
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
                    assertThat(stateBeforeEvent)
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
                // A mirror that stays up to date may be shut down only after the guest has stopped.
                // Otherwise it would miss writes.
                case VmEvent.MirrorEnded(_, var primary, var mirror, _) -> {
                    assertThat(mirror(stateBeforeEvent)).contains(mirror);
                    assertThat(mirror(state)).isEmpty();
                    assertThat(stateBeforeEvent)
                            .isInstanceOfAny(VmState.Waiting.class, VmState.FailingOver.class);
                    assertThat(upToDateServers(state))
                            .isSubsetOf(primary.server(), mirror.server());
                    assertThat(upToDateServers(state)).contains(mirror.server());
                }
                case VmEvent.LocalDisksOutdated(_, var primary, var mirror, _) -> {
                    assertThat(activeRunRight).contains(primary);
                    assertThat(mirror(stateBeforeEvent)).contains(mirror);
                    assertThat(diskLender(stateBeforeEvent)).isEmpty();
                    assertThat(diskLender(state)).contains(mirror);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when diskLender(stateBeforeEvent).isPresent() -> {
                    assertThat(input).isEqualTo(new VmInput.GuestSent(loser, winner));
                    assertThat(activeRunRight).contains(loser);
                    assertThat(diskLender(stateBeforeEvent)).contains(winner);
                    assertThat(upToDateServers(state)).isEqualTo(Set.of(winner.server()));
                    assertThat(VmStateMachine.vm(state).terminatingReplicas()).contains(loser);
                    activeRunRight = Optional.of(winner);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when mirror(stateBeforeEvent).isPresent() -> {
                    assertThat(activeRunRight)
                            .as("only the replica that runs the guest can win")
                            .contains(winner);
                    assertThat(mirror(stateBeforeEvent)).contains(loser);
                    assertThat(upToDateServers(state)).isEqualTo(Set.of(winner.server()));
                    assertThat(VmStateMachine.vm(state).terminatingReplicas()).contains(loser);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _)
                        when stateBeforeEvent instanceof VmState.Syncing syncing -> {
                    assertThat(syncing.purpose()).isEqualTo(PairPurpose.MIGRATION);
                    assertThat(input).isEqualTo(new VmInput.SyncConfirmed(loser, winner));
                    assertThat(winner).isEqualTo(syncing.secondary());
                    assertThat(loser).isEqualTo(syncing.primary());
                    assertThat(VmStateMachine.vm(state).terminatingReplicas()).contains(loser);
                    activeRunRight = Optional.of(winner);
                }
                case VmEvent.SoloGranted(_, var winner, var loser, _) -> {
                    assertThat(stateBeforeEvent)
                            .isInstanceOfSatisfying(
                                    VmState.Lockstep.class,
                                    pair ->
                                            assertThat(List.of(winner, loser))
                                                    .containsExactlyInAnyOrder(
                                                            pair.primary(), pair.secondary()));
                    assertThat(upToDateServers(state)).isEqualTo(Set.of(winner.server()));
                    activeRunRight = Optional.of(winner);
                }
                case VmEvent.LoserEnded(_, var runRight, _) -> {
                    assertThat(VmStateMachine.vm(stateBeforeEvent).terminatingReplicas())
                            .contains(runRight);
                    assertThat(
                                    stateBeforeEvent instanceof VmState.FailingOver
                                            ? input.equals(new VmInput.PeerVouchExpired(runRight))
                                            : isTerminationReport(input, runRight)
                                                    || isSuperseded(input, runRight)
                                                    || input instanceof VmInput.ServerLost
                                                    || input instanceof VmInput.FenceProved)
                            .as("%s must show that %s has terminated", input, runRight)
                            .isTrue();
                }
                case VmEvent.VmReverted _ -> {
                    assertThat(activeRunRight).isEmpty();
                    assertThat(upToDateServers(state)).isEmpty();
                    assertThat(VmStateMachine.vm(state).diskHistory().owns(epochBeforeEvent))
                            .as("a reverted VM must not own an old disk copy")
                            .isFalse();
                }
                case VmEvent.DiskGrowthEnded _ -> assertThat(upToDateServers(state)).hasSize(1);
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
                                .isEqualTo(epochBeforeEvent);
            }
            assertThat(RunRights.current(state))
                    .as("the active run right after %s", event)
                    .isEqualTo(activeRunRight);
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
                        .noneMatch(runRight ->
                                RunRights.current(present).filter(runRight::equals).isPresent()
                                        || RunRights.secondary(present)
                                                .filter(runRight::equals)
                                                .isPresent());
            }
        }
        assertThat(mirror(state).isEmpty() || RunRights.current(state).isPresent())
                .as("a mirror requires an active run right: %s", state)
                .isTrue();
        for (var action : decision.actions()) {
            switch (action) {
                case VmAction.StartReplica(var runRight, _, _) ->
                        assertThat(grantedRunRight).contains(runRight);
                case VmAction.StopReplica(var runRight, _) ->
                        assertThat(runRight.epoch().isAfter(VmStateMachine.lastEpoch(initialState)))
                                .isFalse();
                case VmAction.GoSolo(var winner, var loser) -> {
                    assertThat(activeRunRight).as("%s", action).contains(winner);
                    assertThat(loser).isNotEqualTo(winner);
                    assertThat(RunRights.secondary(state)).isNotEqualTo(Optional.of(loser));
                    assertThat(RunRights.secondary(state).isEmpty() || mirror(state).isPresent())
                            .as("%s on %s", action, state)
                            .isTrue();
                }
                case VmAction.PrepareSecondary(var secondary, var primary, _, _, _) -> {
                    assertThat(activeRunRight).contains(primary);
                    assertThat(RunRights.secondary(state)).contains(secondary);
                }
                // The secondary is asked to confirm the sync only after the primary has reported
                // completion. Its reply therefore means that both sides are done (safety.md 22).
                case VmAction.AwaitSync(var secondary, var primary) ->
                        assertThat(input)
                                .isInstanceOfSatisfying(
                                        VmInput.SyncCompleted.class,
                                        completed -> {
                                            assertThat(completed.primary()).isEqualTo(primary);
                                            assertThat(completed.secondary()).isEqualTo(secondary);
                                        });
                case VmAction.StartSync(var primary, var secondary, _) -> {
                    assertThat(activeRunRight).contains(primary);
                    assertThat(RunRights.secondary(state)).contains(secondary);
                }
                default -> {}
            }
        }
        assertThat(applyEvents(initialState, decision.events()))
                .as("state after replaying the events")
                .isEqualTo(state);
    }

    /**
     * Asserts that, once a guest may have written, only the disk copies that received all of its
     * writes count as up to date.
     */
    private static void assertOtherCopiesOutdated(
            VmState state, VmState before, RunRight runRight) {
        if (VmStateMachine.vm(state).spec().isMirrored()) {
            var expected =
                    Stream.concat(
                                    diskLender(before).isPresent()
                                            ? Stream.of()
                                            : Stream.of(runRight),
                                    mirror(before).stream())
                            .map(RunRight::server)
                            .collect(Collectors.toSet());
            assertThat(upToDateServers(state))
                    .as("up-to-date servers after %s may have written", runRight)
                    .isEqualTo(expected);
        }
    }

    private static Optional<RunRight> diskLender(VmState state) {
        return state instanceof VmState.Present present
                ? present.vm().diskLender()
                : Optional.empty();
    }

    private static Optional<RunRight> mirror(VmState state) {
        return state instanceof VmState.Present present ? present.vm().mirror() : Optional.empty();
    }

    private static Set<ServerName> upToDateServers(VmState state) {
        return state instanceof VmState.Present present ? present.vm().upToDateServers() : Set.of();
    }

    private static boolean isSuperseded(VmInput input, RunRight runRight) {
        return input instanceof VmInput.ReplicaStarted(var newer, _, _)
                && newer.server().equals(runRight.server())
                && newer.incarnation().equals(runRight.incarnation())
                && newer.epoch().isAfter(runRight.epoch());
    }

    private static boolean isTerminationReport(VmInput input, RunRight runRight) {
        return switch (input) {
            case VmInput.ReplicaGone(var terminated, _, _) -> terminated.equals(runRight);
            case VmInput.ReplicaStartFailed(var failed, _, _, _) -> failed.equals(runRight);
            default -> false;
        };
    }
}
