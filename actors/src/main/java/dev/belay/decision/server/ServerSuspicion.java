package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FencingSuspended;
import dev.belay.decision.server.ServerEvent.ServerSuspected;
import dev.belay.decision.server.ServerEvent.SuspicionCleared;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Suspect;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Handles a suspect server, which is not responding but whose lease has not expired yet. Its VMs
 * are not reassigned before the expiry, so the server simply continues if it responds in time.
 * Otherwise it is fenced.
 *
 * <p>Each suspicion has its own ID, and its own wait for the lease to expire. A wait from an
 * earlier suspicion does not count, because the lease may have been renewed since (safety rule 13).
 */
final class ServerSuspicion {
    private ServerSuspicion() {}

    static Decision<ServerEvent, ServerAction> begin(
            Live state, Instant at, ServerInput.Lost lost) {
        var server = state.server();
        return new Accepted<>(
                List.of(
                        new ServerSuspected(
                                at,
                                server.name(),
                                server.incarnation(),
                                lost.suspicionId(),
                                lost.evidence())),
                List.of(ServerAction.AwaitLeaseExpiry.of(server, lost.suspicionId())));
    }

    static Decision<ServerEvent, ServerAction> decide(
            Suspect state, Instant at, ServerInput input) {
        var server = state.server();
        return switch (input) {
            // A join request does not clear the suspicion. The request may have been delayed, and
            // the server may have failed since.
            case ServerInput.Join join when isRepeatedJoin(state, join) ->
                    new Ignored<>("the coordinator has not seen the server return");
            case ServerInput.Join join ->
                    ServerAdmission.admitNextIncarnation(
                            at, state, join, ServerReservations.vmsWithReservations(state.live()));
            case ServerInput.Lost lost when !lost.incarnation().equals(server.incarnation()) ->
                    new Ignored<>("not about the current incarnation " + server.incarnation());
            case ServerInput.Lost lost when !mayBeFenced(lost) -> skipFencing(state, at, lost);
            case ServerInput.Lost lost when lost.mode() == ServerInput.FencingMode.IMMEDIATE ->
                    ServerStateMachine.startFencing(state.live(), at, lost.evidence());
            case ServerInput.Lost _ -> new Ignored<>("waiting for the lease to expire");
            case ServerInput.Responded(var incarnation)
                    when incarnation.equals(server.incarnation()) ->
                    onResponded(state, at);
            case ServerInput.Responded _ -> new Ignored<>("a different incarnation responded");
            case ServerInput.LeaseExpired expiry
                    when !expiry.incarnation().equals(server.incarnation())
                            || expiry.suspicionId() != state.suspicionId() ->
                    new Ignored<>("refers to an earlier suspicion");
            case ServerInput.LeaseExpired expiry ->
                    expiry.latestObservation()
                            .map(observation ->
                                    mayBeFenced(observation)
                                            ? fenceAfterLeaseExpiry(
                                                    state, at, expiry.detail(), observation)
                                            : skipFencing(state, at, observation))
                            .orElseGet(() ->
                                    clearSuspicion(
                                            state, at, "the server no longer appears to be down"));
            case ServerInput.SignedOff signOff ->
                    ServerStateMachine.onSignedOff(state.live(), at, signOff);
            case ServerInput.FenceAgentFinished _ -> new Ignored<>("not being fenced");
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(reserve, server.name(), "currently not responding");
            case ServerInput.Release release ->
                    ServerReservations.release(state.live(), at, release);
            case ServerInput.QueryIncarnationStatus query ->
                    ServerStateMachine.replyWithStatus(server, at, query, Optional.empty());
            case ServerInput.ComponentsReported report ->
                    ServerStateMachine.onComponentsReported(state.live(), at, report);
            case ServerInput.MissingPrerequisitesReported report ->
                    ServerStateMachine.onPrerequisitesReported(state.live(), at, report);
            case ServerInput.FailureExpired(var failureNumber) ->
                    ServerDamping.onFailureExpired(state, at, failureNumber);
            case ServerInput.CooledDown _ -> new Ignored<>("currently not responding");
            case ServerInput.EndQuarantine _ -> ServerDamping.onEndQuarantineRequest(state, at);
            case ServerInput.MaintenanceRequest request ->
                    ServerDamping.onMaintenanceRequest(state, at, request);
            case ServerInput.ConfirmOff confirmation ->
                    ServerDamping.onConfirmOff(
                            state,
                            confirmation,
                            () ->
                                    ServerStateMachine.startFencing(
                                            state.live(),
                                            at,
                                            ServerDamping.operatorEvidence(at, server)));
        };
    }

    private static boolean isRepeatedJoin(Suspect state, ServerInput.Join join) {
        return join.lastIncarnation().equals(state.server().incarnation())
                && join.bootId().equals(state.server().bootId())
                && !join.cleanedUp();
    }

    private static boolean mayBeFenced(ServerInput.Lost lost) {
        return lost.failoverEnabled()
                && !ServerDamping.isMassFailure(lost)
                && !lost.fencingFutile();
    }

    /** A brief outage counts as a failure. Otherwise a flapping server would go unnoticed. */
    private static Decision<ServerEvent, ServerAction> onResponded(Suspect state, Instant at) {
        var events = new ArrayList<ServerEvent>();
        var actions = new ArrayList<ServerAction>();
        events.add(clearedEvent(state, at, "the server responded again"));
        if (state.maintenance().isEmpty()) {
            ServerDamping.recordFailure(state.failures(), at, events, actions);
        }
        actions.addAll(
                coolDownActions(
                        state,
                        state.failures().quarantined()
                                || events.stream()
                                        .anyMatch(ServerEvent.QuarantineBegan.class::isInstance)));
        return new Accepted<>(events, actions);
    }

    /**
     * Ends the suspicion without fencing. The server is not notified, but its next lease renewal
     * succeeds.
     */
    private static Decision<ServerEvent, ServerAction> skipFencing(
            Suspect state, Instant at, ServerInput.Lost lost) {
        return ServerDamping.isMassFailure(lost) && lost.failoverEnabled()
                ? new Accepted<>(
                        List.of(
                                clearedEvent(state, at, "most servers are not responding"),
                                new FencingSuspended(
                                        at,
                                        lost.unreachableServerCount(),
                                        lost.totalServerCount())),
                        coolDownActions(state, state.failures().quarantined()))
                : clearSuspicion(state, at, "fencing is currently not allowed");
    }

    private static Decision<ServerEvent, ServerAction> clearSuspicion(
            Suspect state, Instant at, String reason) {
        return new Accepted<>(
                List.of(clearedEvent(state, at, reason)),
                coolDownActions(state, state.failures().quarantined()));
    }

    /**
     * Restarts the cool-down timer that ends a server's quarantine, because that timer is ignored
     * if it fires during a suspicion. Rejoining would restart it too, but this server continues
     * without rejoining.
     */
    private static List<ServerAction> coolDownActions(Suspect state, boolean quarantined) {
        return quarantined
                ? List.of(new ServerAction.ScheduleCoolDown(state.server().incarnation()))
                : List.of();
    }

    private static ServerEvent clearedEvent(Suspect state, Instant at, String reason) {
        return new SuspicionCleared(
                at, state.server().name(), state.server().incarnation(), reason);
    }

    /**
     * Fences the server, and immediately records the expired lease as the fencing proof. No further
     * wait is needed, because the lease could not be renewed during the suspicion.
     */
    private static Decision<ServerEvent, ServerAction> fenceAfterLeaseExpiry(
            Suspect state, Instant at, String detail, ServerInput.Lost observation) {
        var fencing = ServerStateMachine.startFencing(state.live(), at, observation.evidence());
        var server = state.server();
        var proof = new FencingProof(FencingProof.Kind.LEASE, detail, at);
        var events = new ArrayList<>(fencing.events());
        events.add(1, new FencingProved(at, server.incarnation(), proof));
        var actions =
                new ArrayList<>(
                        fencing.actions().stream()
                                .filter(action ->
                                        !(action instanceof ServerAction.AwaitLeaseExpiry))
                                .filter(action ->
                                        observation.mode()
                                                        != ServerInput.FencingMode
                                                                .AFTER_LEASE_EXPIRY
                                                || !(action instanceof ServerAction.CallFenceAgent))
                                .toList());
        ServerAdmission.addFencingProofNotifications(
                actions, server, ServerReservations.vmsWithReservations(state.live()), proof);
        return new Accepted<>(events, actions);
    }
}
