package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Proof;
import dev.belay.decision.server.ServerEvent.DoubtEnded;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FreezeBegan;
import dev.belay.decision.server.ServerEvent.ServerDoubted;
import dev.belay.decision.server.ServerState.Doubted;
import dev.belay.decision.server.ServerState.Live;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Handles a suspect server: one that is not responding and whose lease has yet to expire. Its VMs
 * are not reassigned until then, so a server that responds in time simply continues, and a fenced
 * server has been silent for a full lease duration.
 *
 * <p>Suspicions are numbered. The lease may have been renewed between two of them, so the wait for
 * the first proves nothing about the second (safety.md 13).
 */
final class ServerDoubt {
    private ServerDoubt() {}

    static Decision<ServerEvent, ServerAction> begin(Live s, Instant at, ServerInput.Lost lost) {
        var server = s.server();
        return new Accepted<>(
                List.of(
                        new ServerDoubted(
                                at,
                                server.name(),
                                server.incarnation(),
                                lost.doubt(),
                                lost.evidence())),
                List.of(ServerAction.AwaitLease.of(server, lost.doubt())));
    }

    static Decision<ServerEvent, ServerAction> decide(Doubted s, Instant at, ServerInput input) {
        var server = s.server();
        return switch (input) {
            // The join may have been delayed, and the server may have failed since.
            case ServerInput.Join join when isAgain(s, join) ->
                    new Ignored<>("the coordinator has not seen the server return");
            case ServerInput.Join join ->
                    ServerAdmission.next(at, s, join, ServerReservations.vms(s.live()));
            case ServerInput.Lost lost when !lost.incarnation().equals(server.incarnation()) ->
                    new Ignored<>("not about the current incarnation " + server.incarnation());
            case ServerInput.Lost lost when !mayBeFenced(lost) -> letBe(s, at, lost);
            case ServerInput.Lost lost when lost.haste() == ServerInput.Haste.AT_ONCE ->
                    ServerLife.lose(s.live(), at, lost.evidence());
            case ServerInput.Lost _ -> new Ignored<>("waiting for the lease to expire");
            case ServerInput.Heard(var incarnation) when incarnation.equals(server.incarnation()) ->
                    heard(s, at);
            case ServerInput.Heard _ -> new Ignored<>("a different incarnation responded");
            case ServerInput.LeaseWaited waited
                    when !waited.incarnation().equals(server.incarnation())
                            || waited.doubt() != s.number() ->
                    new Ignored<>("refers to an earlier suspicion");
            case ServerInput.LeaseWaited waited ->
                    waited.look()
                            .map(look ->
                                    mayBeFenced(look)
                                            ? fence(s, at, waited.detail(), look)
                                            : letBe(s, at, look))
                            .orElseGet(
                                    () -> ended(s, at, "the server no longer appears to be down"));
            case ServerInput.Leaves leaves -> ServerLife.leave(s.live(), at, leaves);
            case ServerInput.AgentAnswered _ -> new Ignored<>("not being fenced");
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(reserve, server.name(), "currently not responding");
            case ServerInput.Release release -> ServerReservations.release(s.live(), at, release);
            case ServerInput.AskStanding ask ->
                    ServerLife.standing(server, at, ask, Optional.empty());
            case ServerInput.ComponentsTold told -> ServerLife.components(s.live(), at, told);
            case ServerInput.LacksTold told -> ServerLife.lacks(s.live(), at, told);
            case ServerInput.LossAged(var number) -> ServerCalm.aged(s, at, number);
            case ServerInput.CooledDown _ -> new Ignored<>("currently not responding");
            case ServerInput.EndQuarantine _ -> ServerCalm.release(s, at);
            case ServerInput.Maintain wish -> ServerCalm.maintain(s, at, wish);
            case ServerInput.ConfirmOff confirm ->
                    ServerCalm.confirmed(
                            s,
                            confirm,
                            () -> ServerLife.lose(s.live(), at, ServerCalm.word(at, server)));
        };
    }

    private static boolean isAgain(Doubted s, ServerInput.Join join) {
        return join.holding().equals(s.server().incarnation())
                && join.bootId().equals(s.server().bootId())
                && !join.clean();
    }

    private static boolean mayBeFenced(ServerInput.Lost lost) {
        return lost.armed() && !ServerCalm.isMass(lost) && !lost.inVain();
    }

    /** A brief outage counts as a failure. Otherwise a flapping server would go unnoticed. */
    private static Decision<ServerEvent, ServerAction> heard(Doubted s, Instant at) {
        var events = new ArrayList<ServerEvent>();
        var actions = new ArrayList<ServerAction>();
        events.add(end(s, at, "the server responded again"));
        if (s.maintenance().isEmpty()) {
            ServerCalm.count(s.losses(), at, events, actions);
        }
        actions.addAll(
                coolDown(
                        s,
                        s.losses().quarantined()
                                || events.stream()
                                        .anyMatch(ServerEvent.QuarantineBegan.class::isInstance)));
        return new Accepted<>(events, actions);
    }

    /** Ends the suspicion without fencing. The server finds out from its next lease renewal. */
    private static Decision<ServerEvent, ServerAction> letBe(
            Doubted s, Instant at, ServerInput.Lost lost) {
        return ServerCalm.isMass(lost) && lost.armed()
                ? new Accepted<>(
                        List.of(
                                end(s, at, "most servers are not responding"),
                                new FreezeBegan(at, lost.vanished(), lost.before())),
                        coolDown(s, s.losses().quarantined()))
                : ended(s, at, "fencing is currently not allowed");
    }

    private static Decision<ServerEvent, ServerAction> ended(Doubted s, Instant at, String why) {
        return new Accepted<>(List.of(end(s, at, why)), coolDown(s, s.losses().quarantined()));
    }

    /**
     * Restarts the quarantine cool-down here, because the server keeps running and will not rejoin.
     * A cool-down that expired during the suspicion was ignored.
     */
    private static List<ServerAction> coolDown(Doubted s, boolean quarantined) {
        return quarantined
                ? List.of(new ServerAction.CoolDown(s.server().incarnation()))
                : List.of();
    }

    private static ServerEvent end(Doubted s, Instant at, String why) {
        return new DoubtEnded(at, s.server().name(), s.server().incarnation(), why);
    }

    /** No lease was granted during the wait, so fencing and its confirmation are one step. */
    private static Decision<ServerEvent, ServerAction> fence(
            Doubted s, Instant at, String detail, ServerInput.Lost look) {
        var lost = ServerLife.lose(s.live(), at, look.evidence());
        var server = s.server();
        var proof = new Proof(Proof.Kind.LEASE, detail, at);
        var events = new ArrayList<>(lost.events());
        events.add(1, new FencingProved(at, server.incarnation(), proof));
        var actions =
                new ArrayList<>(
                        lost.actions().stream()
                                .filter(action -> !(action instanceof ServerAction.AwaitLease))
                                .filter(action ->
                                        look.haste() != ServerInput.Haste.WAITED_OUT
                                                || !(action instanceof ServerAction.CallFenceAgent))
                                .toList());
        ServerAdmission.tellProved(actions, server, ServerReservations.vms(s.live()), proof);
        return new Accepted<>(events, actions);
    }
}
