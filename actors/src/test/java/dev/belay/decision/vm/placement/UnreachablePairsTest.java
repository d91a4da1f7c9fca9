package dev.belay.decision.vm.placement;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.applyEvents;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.FencingProof;
import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.server.FailureHistory;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.server.ServerStateMachine;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmPendingActions;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.ProtectionLevel;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests lockstep pairs whose servers are both unreachable. A replica normally stops at a deadline:
 * the expiry of its server's lease. Lockstep replicas can extend each other's deadlines beyond the
 * lease, so lease expiry does not prove that the replicas have stopped (safety rule 14).
 */
class UnreachablePairsTest {
    private static final VmName WEB = new VmName("web");
    private static final ReplicaId PRIMARY = new ReplicaId(WEB, new Epoch(7), ALPHA, INCARNATION_2);
    private static final ReplicaId SECONDARY =
            new ReplicaId(WEB, new Epoch(8), BETA, INCARNATION_1);
    private static final Vm VM =
            Vm.create(Samples.LOCKSTEP_SPEC, DesiredState.RUNNING, Epoch.NONE)
                    .withGrantedEpoch(new Epoch(8))
                    .withUpToDateDisksOn(ALPHA, BETA);
    private static final Lockstep PAIR = new Lockstep(VM, PRIMARY, SECONDARY);
    private static final ServerState.Live ALPHA_STATE =
            new ServerState.Live(
                    new ServerState.Server(
                            ALPHA, INCARNATION_2, "boot", 8192, Optional.of(Samples.LEASE_TERMS)),
                    Map.of(WEB, new ServerState.Reservation(new Epoch(7), 1024)),
                    FailureHistory.NONE,
                    Optional.empty());

    private static VmInput fenceProved(ReplicaId replicaId, FencingProof.Kind kind) {
        return new VmInput.FenceProved(
                replicaId.server(),
                replicaId.incarnation(),
                new FencingProof(kind, "detail", Instant.EPOCH));
    }

    private static VmState stateAfter(VmState state, VmInput input) {
        return VmStateMachine.decide(state, Samples.NO_SERVERS, input)
                        instanceof Accepted<VmEvent, VmAction>(var events, _)
                ? applyEvents(state, events)
                : state;
    }

    private static List<VmAction> actions(VmState state, VmInput input) {
        return VmStateMachine.decide(state, Samples.NO_SERVERS, input)
                        instanceof Accepted<VmEvent, VmAction>(_, var actions)
                ? actions
                : List.of();
    }

    /**
     * Reports the loss of the primary's server. The secondary's server counts as lost too, because
     * the cluster view has no servers.
     */
    private static VmState stateAfterLosingBothServers() {
        var state = stateAfter(PAIR, new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()));
        assertThat(state).isInstanceOf(FailingOver.class);
        return state;
    }

    @Test
    void expiryOfBothLeasesDoesNotAllowRestart() {
        var state =
                stateAfter(
                        stateAfterLosingBothServers(),
                        fenceProved(PRIMARY, FencingProof.Kind.LEASE));
        state = stateAfter(state, new VmInput.ServerLost(BETA, INCARNATION_1, List.of()));
        state = stateAfter(state, fenceProved(SECONDARY, FencingProof.Kind.LEASE));
        state = stateAfter(state, fenceProved(PRIMARY, FencingProof.Kind.LEASE));
        assertThat(state)
                .isInstanceOfSatisfying(
                        FailingOver.class,
                        failingOver ->
                                assertThat(failingOver.vm().terminatingReplicas())
                                        .containsExactly(SECONDARY));
        assertThat(VmExplanation.of(state, ClusterView.EMPTY))
                .contains("may still be running", "may run twice");
        assertThat(VmPendingActions.pendingActions(state))
                .contains(
                        new VmAction.CheckIncarnation(BETA, INCARNATION_1),
                        new VmAction.CheckIncarnation(ALPHA, INCARNATION_2));
    }

    /**
     * {@code AGENT} means that a fence agent cut the power, and {@code VMS_TERMINATED} that the
     * server killed all its VMs.
     */
    @ParameterizedTest
    @EnumSource(
            value = FencingProof.Kind.class,
            names = {"AGENT", "REBOOTED", "VMS_TERMINATED"})
    void confirmedTerminationOfPrimaryAllowsRestart(FencingProof.Kind kind) {
        assertThat(stateAfter(stateAfterLosingBothServers(), fenceProved(PRIMARY, kind)))
                .isInstanceOf(Waiting.class);
    }

    @ParameterizedTest
    @EnumSource(
            value = FencingProof.Kind.class,
            names = {"AGENT", "REBOOTED", "VMS_TERMINATED"})
    void waitsForDeadlineExtensionToExpireAfterSecondaryTerminates(FencingProof.Kind kind) {
        var state = stateAfterLosingBothServers();
        assertThat(actions(state, fenceProved(SECONDARY, kind)))
                .containsExactly(new VmAction.ScheduleDeadlineExtensionExpiry(SECONDARY));
        state = stateAfter(state, fenceProved(SECONDARY, kind));
        assertThat(stateAfter(state, fenceProved(PRIMARY, FencingProof.Kind.LEASE)))
                .isEqualTo(state);
        state = stateAfter(state, new VmInput.DeadlineExtensionExpired(SECONDARY));
        assertThat(state).isInstanceOf(FailingOver.class);
        assertThat(stateAfter(state, fenceProved(PRIMARY, FencingProof.Kind.LEASE)))
                .isInstanceOf(Waiting.class);
    }

    @Test
    void terminationReportAlsoSchedulesDeadlineExtensionExpiry() {
        assertThat(
                        actions(
                                stateAfterLosingBothServers(),
                                new VmInput.ReplicaGone(SECONDARY, VmInput.Cause.STOPPED, "")))
                .containsExactly(new VmAction.ScheduleDeadlineExtensionExpiry(SECONDARY));
    }

    @Test
    void leaseExpiryDoesNotAllowRestartDuringTakeover() {
        VmState takingOver =
                new GoingSolo(
                        VM.withUpToDateDisksOn(BETA).withTerminatingReplica(PRIMARY),
                        SECONDARY,
                        PRIMARY);
        takingOver =
                stateAfter(takingOver, new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()));
        takingOver = stateAfter(takingOver, fenceProved(PRIMARY, FencingProof.Kind.LEASE));
        assertThat(((GoingSolo) takingOver).vm().terminatingReplicas()).containsExactly(PRIMARY);
        var state = stateAfter(takingOver, fenceProved(SECONDARY, FencingProof.Kind.LEASE));
        assertThat(state).isInstanceOf(FailingOver.class);
        assertThat(stateAfter(state, fenceProved(SECONDARY, FencingProof.Kind.LEASE)))
                .isEqualTo(state);
    }

    @Test
    void winnerHasOnlyDiskCopyAfterTakeover() {
        VmState state =
                new GoingSolo(
                        VM.withUpToDateDisksOn(BETA).withTerminatingReplica(PRIMARY),
                        SECONDARY,
                        PRIMARY);
        state = stateAfter(state, new VmInput.SoloStarted(SECONDARY, PRIMARY, List.of()));
        state = stateAfter(state, new VmInput.ServerLost(ALPHA, INCARNATION_2, List.of()));
        assertThat(((VmState.Present) state).vm().terminatingReplicas()).isEmpty();
        assertThat(stateAfter(state, fenceProved(SECONDARY, FencingProof.Kind.LEASE)))
                .isInstanceOf(FailingOver.class);
        assertThat(stateAfter(state, fenceProved(SECONDARY, FencingProof.Kind.AGENT)))
                .isInstanceOf(Waiting.class);
    }

    @Test
    void pendingActionsCheckThatBothReplicasRunInLockstep() {
        assertThat(VmPendingActions.pendingActions(PAIR))
                .contains(
                        new VmAction.CheckRunningInLockstep(PRIMARY, SECONDARY),
                        new VmAction.CheckRunningInLockstep(SECONDARY, PRIMARY));
    }

    private static boolean hostsOnlyUnreachablePairs(
            VmState vm, Predicate<ReplicaId> isUnreachable) {
        return UnreachablePairs.hostsOnlyUnreachablePairs(ALPHA_STATE, _ -> vm, isUnreachable);
    }

    @Test
    void detectsServerThatHostsOnlyUnreachablePairs() {
        assertThat(hostsOnlyUnreachablePairs(PAIR, SECONDARY::equals)).isTrue();
        assertThat(hostsOnlyUnreachablePairs(PAIR, _ -> false)).isFalse();
        assertThat(hostsOnlyUnreachablePairs(new VmState.Running(VM, PRIMARY), _ -> true))
                .isFalse();
        assertThat(hostsOnlyUnreachablePairs(new GoingSolo(VM, PRIMARY, SECONDARY), _ -> true))
                .isFalse();
        var staleReplicaId = new ReplicaId(WEB, new Epoch(7), ALPHA, INCARNATION_1);
        assertThat(
                        hostsOnlyUnreachablePairs(
                                new Lockstep(VM, staleReplicaId, SECONDARY), _ -> true))
                .isFalse();
        var emptyServer =
                new ServerState.Live(
                        ALPHA_STATE.server(), Map.of(), FailureHistory.NONE, Optional.empty());
        assertThat(UnreachablePairs.hostsOnlyUnreachablePairs(emptyServer, _ -> PAIR, _ -> true))
                .isFalse();
    }

    /**
     * Fencing is deferred for a server that hosts only unreachable pairs, even if it also hosts
     * another VM's mirror. A mirror runs no guest, so no failover waits for it to stop.
     */
    @Test
    void mirrorOnServerDoesNotJustifyFencing() {
        var db = new VmName("db");
        var dbOnAlpha = new ReplicaId(db, new Epoch(4), ALPHA, INCARNATION_2);
        var dbOnGamma = new ReplicaId(db, new Epoch(3), GAMMA, INCARNATION_1);
        var mirrored =
                new VmState.Running(
                        VM.withLevel(ProtectionLevel.RESTART).withMirror(dbOnAlpha), dbOnGamma);
        var reservation = new ServerState.Reservation(new Epoch(7), 1024);
        var serverWithBothVms =
                new ServerState.Live(
                        ALPHA_STATE.server(),
                        Map.of(WEB, reservation, db, new ServerState.Reservation(new Epoch(4), 0)),
                        FailureHistory.NONE,
                        Optional.empty());
        assertThat(
                        UnreachablePairs.hostsOnlyUnreachablePairs(
                                serverWithBothVms,
                                vm -> vm.equals(db) ? mirrored : PAIR,
                                SECONDARY::equals))
                .isTrue();
        assertThat(hostsOnlyUnreachablePairs(mirrored, _ -> true))
                .as("the server hosts only a mirror")
                .isFalse();
        var runningOnAlpha =
                new VmState.Running(
                        VM.withLevel(ProtectionLevel.RESTART).withMirror(dbOnGamma), dbOnAlpha);
        assertThat(
                        UnreachablePairs.hostsOnlyUnreachablePairs(
                                serverWithBothVms,
                                vm -> vm.equals(db) ? runningOnAlpha : PAIR,
                                SECONDARY::equals))
                .as("a VM that can restart from its mirror justifies fencing")
                .isFalse();
    }

    @Test
    void findsPairMemberOnBothServers() {
        assertThat(UnreachablePairs.hasPairMemberOn(PAIR, ALPHA)).isTrue();
        assertThat(UnreachablePairs.hasPairMemberOn(PAIR, BETA)).isTrue();
        assertThat(UnreachablePairs.hasPairMemberOn(PAIR, new ServerName("gamma"))).isFalse();
        assertThat(
                        UnreachablePairs.hasPairMemberOn(
                                new VmState.Running(VM, PRIMARY), PRIMARY.server()))
                .isFalse();
    }

    @Test
    void defersFencingUntilOperatorConfirmsPowerOff() {
        var serverLost =
                new ServerInput.Lost(
                        INCARNATION_2,
                        List.of(),
                        1,
                        4,
                        true,
                        true,
                        ServerInput.FencingMode.IMMEDIATE,
                        1);
        assertThat(ServerStateMachine.decide(ALPHA, ALPHA_STATE, Instant.EPOCH, serverLost))
                .isInstanceOf(Ignored.class);
        var confirmOff = new ServerInput.ConfirmOff(INCARNATION_2, false);
        assertThat(ServerStateMachine.decide(ALPHA, ALPHA_STATE, Instant.EPOCH, confirmOff))
                .isInstanceOfSatisfying(
                        Accepted.class,
                        accepted ->
                                assertThat(accepted.events())
                                        .hasAtLeastOneElementOfType(
                                                ServerEvent.FencingBegan.class));
    }

    @Test
    void explanationMentionsUnreachablePair() {
        assertThat(
                        VmExplanation.of(
                                PAIR,
                                new ClusterView(
                                        List.of(
                                                unreachableServer(ALPHA, INCARNATION_2),
                                                unreachableServer(BETA, INCARNATION_1)))))
                .contains("pair is unreachable", "confirm-off");
        assertThat(VmExplanation.of(PAIR, Samples.BOTH_SERVERS_UP.view()))
                .doesNotContain("pair is unreachable");
        assertThat(VM.upToDateServers()).isEqualTo(Set.of(ALPHA, BETA));
    }

    private static ClusterView.ServerView unreachableServer(
            dev.belay.model.ServerName name, dev.belay.model.Incarnation incarnation) {
        return new ClusterView.ServerView(
                name,
                incarnation,
                true,
                false,
                false,
                false,
                false,
                0,
                8192,
                Optional.empty(),
                Optional.empty());
    }
}
