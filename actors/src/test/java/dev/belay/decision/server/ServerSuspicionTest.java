package dev.belay.decision.server;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.INCARNATION_1;
import static dev.belay.decision.Samples.INCARNATION_2;
import static dev.belay.decision.Samples.NOW;
import static dev.belay.decision.Samples.WEB;
import static dev.belay.decision.server.ServerStateMachineTest.LIVE;
import static dev.belay.decision.server.ServerStateMachineTest.SERVER;
import static dev.belay.decision.server.ServerStateMachineTest.joinRequest;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.Samples;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerInput.FencingMode;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Suspect;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * A server that stops responding first becomes suspect. If it has not responded by the time its
 * lease expires, it is fenced, which allows its VMs to start elsewhere. Suspicions are numbered, so
 * that each lease expiry can be matched to its suspicion.
 */
class ServerSuspicionTest {
    private static final List<Evidence> EVIDENCE =
            List.of(new Evidence(NOW, "witness", "no heartbeats from alpha"));
    private static final ServerInput.Lost LOST =
            lostInput(1, true, false, FencingMode.AFTER_LEASE_EXPIRY, 7);
    private static final Suspect SUSPECT = new Suspect(LIVE, 7, EVIDENCE);

    /**
     * Returns a report that the server is lost.
     *
     * @param unreachableCount how many of the two servers are unreachable
     * @param hostsOnlyUnreachablePairs whether the server hosts only lockstep VMs whose other
     *     server is unreachable too
     */
    private static ServerInput.Lost lostInput(
            int unreachableCount,
            boolean failoverEnabled,
            boolean hostsOnlyUnreachablePairs,
            FencingMode mode,
            long suspicionId) {
        return new ServerInput.Lost(
                INCARNATION_2,
                EVIDENCE,
                unreachableCount,
                2,
                failoverEnabled,
                hostsOnlyUnreachablePairs,
                mode,
                suspicionId);
    }

    /**
     * Returns the input for an expired lease.
     *
     * @param recheck the result of checking the server again after the wait, or empty if the server
     *     is no longer lost
     */
    private static ServerInput.LeaseExpired leaseExpired(
            long suspicionId, Optional<ServerInput.Lost> recheck) {
        return new ServerInput.LeaseExpired(INCARNATION_2, suspicionId, "lease expired", recheck);
    }

    private static Decision<ServerEvent, ServerAction> decide(
            ServerState state, ServerInput input) {
        return ServerStateMachine.decide(ALPHA, state, NOW, input);
    }

    private static List<ServerAction> actionsFor(ServerState state, ServerInput input) {
        assertThat(decide(state, input)).isInstanceOf(Accepted.class);
        return ((Accepted<ServerEvent, ServerAction>) decide(state, input)).actions();
    }

    private static ServerState stateAfter(ServerState state, ServerInput input) {
        return decide(state, input) instanceof Accepted<ServerEvent, ServerAction>(var events, _)
                ? Samples.applyServerEvents(state, events)
                : state;
    }

    @Test
    void vmsAreNotNotifiedWhenServerBecomesSuspect() {
        assertThat(stateAfter(LIVE, LOST)).isEqualTo(SUSPECT);
        assertThat(actionsFor(LIVE, LOST))
                .containsExactly(
                        new ServerAction.AwaitLeaseExpiry(
                                INCARNATION_2, 7, Optional.of(Samples.LEASE_TERMS.expiryWait())));
    }

    @Test
    void serverKnownToBeDeadIsFencedImmediately() {
        assertThat(stateAfter(LIVE, lostInput(1, true, false, FencingMode.IMMEDIATE, 7)))
                .isInstanceOf(Fencing.class);
        assertThat(stateAfter(SUSPECT, lostInput(1, true, false, FencingMode.IMMEDIATE, 9)))
                .isInstanceOf(Fencing.class);
    }

    @Test
    void responseEndsSuspicionButCountsAsFailure() {
        var recovered = (Live) stateAfter(SUSPECT, new ServerInput.Responded(INCARNATION_2));
        assertThat(recovered.withFailures(LIVE.failures())).isEqualTo(LIVE);
        assertThat(recovered.failures().recent()).hasSize(1);
        assertThat(decide(SUSPECT, new ServerInput.Responded(INCARNATION_1)))
                .isInstanceOf(Ignored.class);
    }

    /** The join request may have been delayed, and the server may have failed since sending it. */
    @Test
    void joinDoesNotEndSuspicion() {
        assertThat(decide(SUSPECT, joinRequest("boot-b", INCARNATION_2, false)))
                .isInstanceOf(Ignored.class);
    }

    @Test
    void leaseExpiryCompletesFencingInOneStep() {
        var recheck = Optional.of(lostInput(1, true, false, FencingMode.AFTER_LEASE_EXPIRY, 8));

        var fenced = (Fenced) stateAfter(SUSPECT, leaseExpired(7, recheck));

        assertThat(fenced.server()).isEqualTo(SERVER);
        assertThat(fenced.proof())
                .isEqualTo(new FencingProof(FencingProof.Kind.LEASE, "lease expired", NOW));
        assertThat(actionsFor(SUSPECT, leaseExpired(7, recheck)))
                .containsSubsequence(
                        new ServerAction.NotifyVm(
                                WEB, new VmInput.ServerLost(ALPHA, INCARNATION_2, EVIDENCE)),
                        new ServerAction.NotifyVm(
                                WEB, new VmInput.FenceProved(ALPHA, INCARNATION_2, fenced.proof())))
                .noneMatch(action -> action instanceof ServerAction.AwaitLeaseExpiry)
                .as("the server is not powered off, because it may be healthy")
                .noneMatch(action -> action instanceof ServerAction.CallFenceAgent);
    }

    @Test
    void callsFenceAgentWhenLeaseExpiryIsNotEnough() {
        var recheck =
                Optional.of(lostInput(1, true, false, FencingMode.POWER_OFF_AFTER_LEASE_EXPIRY, 8));
        assertThat(actionsFor(SUSPECT, leaseExpired(7, recheck)))
                .contains(new ServerAction.CallFenceAgent(ALPHA, INCARNATION_2));
    }

    /**
     * The earlier expiry proves nothing, because the server may have renewed its lease between the
     * two suspicions.
     */
    @Test
    void ignoresLeaseExpiryOfEarlierSuspicion() {
        assertThat(decide(SUSPECT, leaseExpired(6, Optional.of(LOST)))).isInstanceOf(Ignored.class);
        var fencing = stateAfter(LIVE, lostInput(1, true, false, FencingMode.IMMEDIATE, 9));
        assertThat(decide(fencing, leaseExpired(7, Optional.of(LOST)))).isInstanceOf(Ignored.class);
    }

    @Test
    void endsSuspicionWhenRecheckRulesOutFencing() {
        assertThat(stateAfter(SUSPECT, leaseExpired(7, Optional.empty()))).isEqualTo(LIVE);
        for (var recheck :
                List.of(
                        lostInput(1, false, false, FencingMode.AFTER_LEASE_EXPIRY, 8),
                        lostInput(1, true, true, FencingMode.AFTER_LEASE_EXPIRY, 8))) {
            assertThat(stateAfter(SUSPECT, leaseExpired(7, Optional.of(recheck)))).isEqualTo(LIVE);
            assertThat(stateAfter(SUSPECT, recheck))
                    .as("without waiting for lease expiry")
                    .isEqualTo(LIVE);
        }
        var suspended =
                (Live) stateAfter(SUSPECT, lostInput(2, true, false, FencingMode.IMMEDIATE, 8));
        assertThat(suspended.fencingSuspension()).isPresent();
    }

    @Test
    void suspectServerReleasesReservationsButRefusesNewOnes() {
        assertThat(actionsFor(SUSPECT, new ServerInput.Reserve(WEB, new Epoch(9), 1)))
                .singleElement()
                .asString()
                .contains("ReservationRefused");
        assertThat(stateAfter(SUSPECT, new ServerInput.Release(WEB, new Epoch(9))))
                .isEqualTo(
                        new Suspect(ServerStateMachineTest.liveServerWith(Map.of()), 7, EVIDENCE));
    }

    @Test
    void readmitsServerThatKilledItsVms() {
        var readmitted = (Live) stateAfter(SUSPECT, joinRequest("boot-b", INCARNATION_2, true));
        assertThat(readmitted.server().incarnation()).isEqualTo(new Incarnation(3));
    }

    @Test
    void waitsAgainForLeaseExpiryAfterSupervisorRestart() {
        assertThat(ServerStateMachine.pendingActions(SUSPECT))
                .containsExactly(
                        new ServerAction.AwaitLeaseExpiry(
                                INCARNATION_2, 7, Optional.of(Samples.LEASE_TERMS.expiryWait())));
    }
}
