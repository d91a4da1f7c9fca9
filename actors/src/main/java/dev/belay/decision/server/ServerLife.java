package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.Proof;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerEvent.FenceAgentFailed;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FreezeBegan;
import dev.belay.decision.server.ServerEvent.ServerFenced;
import dev.belay.decision.server.ServerState.Doubted;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Known;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.decision.server.ServerState.Unknown;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Pure state machine for one server's lifecycle.
 *
 * <pre>
 *                    +----Heard---- Doubted -------------LeaseWaited--------------+
 *                    v               ^   |                                        v
 *  Unknown --Join--> Live --Lost-----+   +--dead--> Fencing --LeaseWaited------> Fenced
 *                    ^ ^ |                          ^    |    AgentAnswered(off)  |
 *                    | | +--Lost, dead--------------+    |                        |
 *                    | +-- Join, cleaned -----------------------------------------+
 *                    +---- Join, cleaned (Live, Doubted, Fencing too), one incarnation up
 *  Fenced --Join of the incarnation that an agent saw off--> Fencing
 * </pre>
 *
 * <p>Invariant: a new incarnation starts only after everything that the previous one ran is known
 * to have stopped.
 */
public final class ServerLife {
    private ServerLife() {}

    /**
     * @param at wall-clock time, stored with the events but never used in decisions
     */
    public static Decision<ServerEvent, ServerAction> decide(
            ServerName name, ServerState state, Instant at, ServerInput input) {
        return switch (state) {
            case Unknown _ -> whenUnknown(name, at, input);
            case Live s -> whenLive(s, at, input);
            case Doubted s -> ServerDoubt.decide(s, at, input);
            case Fencing s -> whenFencing(s, at, input);
            case Fenced s -> whenFenced(s, at, input);
        };
    }

    private static Decision<ServerEvent, ServerAction> whenUnknown(
            ServerName name, Instant at, ServerInput input) {
        return switch (input) {
            // A node that is new to the cluster log may have leftover instances, so it must clean
            // up first.
            case ServerInput.Join join
                    when !join.clean() || !join.holding().equals(Incarnation.NONE) ->
                    tell(new ServerAction.TellClean(name, Incarnation.NONE, true));
            case ServerInput.Join join -> ServerAdmission.first(at, name, join);
            case ServerInput.Lost _ -> ignored("never admitted");
            case ServerInput.Heard _ -> ignored("never admitted");
            case ServerInput.Leaves _ -> ignored("never admitted");
            case ServerInput.LeaseWaited _ -> ignored("never admitted");
            case ServerInput.AgentAnswered _ -> ignored("never admitted");
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(reserve, name, "never admitted to the cluster");
            case ServerInput.Release _ -> ignored("never admitted");
            case ServerInput.AskStanding _ -> ignored("never admitted");
            case ServerInput.ComponentsTold _ -> ignored("never admitted");
            case ServerInput.LacksTold _ -> ignored("never admitted");
            case ServerInput.LossAged _ -> ignored("never admitted");
            case ServerInput.CooledDown _ -> ignored("never admitted");
            case ServerInput.Request _ ->
                    new Rejected<>(
                            Reason.NOT_FOUND,
                            "Server '%s' was never admitted to the cluster".formatted(name));
        };
    }

    private static Decision<ServerEvent, ServerAction> whenLive(
            Live s, Instant at, ServerInput input) {
        var server = s.server();
        return switch (input) {
            // A delayed join from the previous boot may have been granted this incarnation. It is
            // valid only for that boot, so no process accepts it and it is replaced.
            case ServerInput.Join join
                    when join.holding().equals(server.incarnation())
                            && join.bootId().equals(server.bootId())
                            && !join.clean() ->
                    ServerAdmission.again(s, at, join);
            case ServerInput.Join join ->
                    ServerAdmission.next(at, s, join, ServerReservations.vms(s));
            case ServerInput.Lost lost when !lost.incarnation().equals(server.incarnation()) ->
                    ignored("not about the current incarnation " + server.incarnation());
            // The server may return before its lease expires, and failover has to wait anyway.
            case ServerInput.Lost lost when !lost.armed() ->
                    ignored("not fenced because automatic failover is disarmed");
            case ServerInput.Lost lost when ServerCalm.isMass(lost) ->
                    s.freeze().isPresent()
                            ? ignored("fencing is already suspended")
                            : accepted(new FreezeBegan(at, lost.vanished(), lost.before()));
            case ServerInput.Lost lost when lost.inVain() ->
                    ignored("the server only runs unreachable lockstep pairs");
            case ServerInput.Lost lost when lost.haste() == ServerInput.Haste.AT_ONCE ->
                    lose(s, at, lost.evidence());
            case ServerInput.Lost lost -> ServerDoubt.begin(s, at, lost);
            case ServerInput.Heard _ -> ignored("live");
            case ServerInput.Leaves leaves -> leave(s, at, leaves);
            case ServerInput.LeaseWaited _ -> ignored("not being fenced");
            case ServerInput.AgentAnswered _ -> ignored("not being fenced");
            case ServerInput.Reserve reserve -> ServerReservations.reserve(s, at, reserve);
            case ServerInput.Release release -> ServerReservations.release(s, at, release);
            case ServerInput.AskStanding ask -> standing(server, at, ask, Optional.empty());
            case ServerInput.ComponentsTold told -> components(s, at, told);
            case ServerInput.LacksTold told -> lacks(s, at, told);
            case ServerInput.LossAged(var number) -> ServerCalm.aged(s, at, number);
            case ServerInput.CooledDown(var incarnation) ->
                    ServerCalm.cooledDown(s, at, incarnation);
            case ServerInput.EndQuarantine _ -> ServerCalm.release(s, at);
            case ServerInput.Maintain wish -> ServerCalm.maintain(s, at, wish);
            case ServerInput.ConfirmOff confirm ->
                    ServerCalm.confirmed(
                            s, confirm, () -> lose(s, at, ServerCalm.word(at, server)));
        };
    }

    static Decision<ServerEvent, ServerAction> components(
            Live s, Instant at, ServerInput.ComponentsTold told) {
        if (!told.incarnation().equals(s.server().incarnation())) {
            return ignored("not about the current incarnation " + s.server().incarnation());
        }
        return told.components().equals(s.components())
                ? ignored("already known")
                : accepted(new ServerEvent.ComponentsChanged(at, told.components()));
    }

    static Decision<ServerEvent, ServerAction> lacks(
            Live s, Instant at, ServerInput.LacksTold told) {
        if (!told.incarnation().equals(s.server().incarnation())) {
            return ignored("not about the current incarnation " + s.server().incarnation());
        }
        return told.lacks().equals(s.lacks())
                ? ignored("already known")
                : accepted(new ServerEvent.LacksChanged(at, told.lacks()));
    }

    static Accepted<ServerEvent, ServerAction> lose(Live s, Instant at, List<Evidence> evidence) {
        var server = s.server();
        var events = new ArrayList<ServerEvent>();
        var actions = new ArrayList<ServerAction>();
        events.add(new ServerFenced(at, server.name(), server.incarnation(), evidence));
        actions.add(ServerAction.AwaitLease.of(server, ServerAction.AwaitLease.FENCED));
        callAgent(actions, s, ServerReservations.vms(s));
        tellLost(actions, server, ServerReservations.vms(s), evidence);
        // Outages are expected in maintenance mode and do not count toward quarantine.
        if (s.maintenance().isEmpty()) {
            ServerCalm.count(s.losses(), at, events, actions);
        }
        return new Accepted<>(events, actions);
    }

    /** A clean shutdown has stopped all VMs, so it is not a failure and needs no lease wait. */
    static Decision<ServerEvent, ServerAction> leave(
            Live s, Instant at, ServerInput.Leaves leaves) {
        var server = s.server();
        if (!leaves.incarnation().equals(server.incarnation())) {
            return ignored("not about the current incarnation " + server.incarnation());
        }
        var proved = prove(server, ServerReservations.vms(s), at, farewell(at));
        var events = new ArrayList<ServerEvent>();
        events.add(new ServerFenced(at, server.name(), server.incarnation(), List.of()));
        events.addAll(proved.events());
        return new Accepted<>(events, proved.actions());
    }

    private static Proof farewell(Instant at) {
        return new Proof(Proof.Kind.CLEANED, "the server stopped all its VMs and shut down", at);
    }

    /**
     * Skips the fence agent for an evacuated server in maintenance mode: no VM is waiting for it,
     * and the operator does not want it powered off.
     */
    private static void callAgent(List<ServerAction> actions, Known s, List<VmName> vms) {
        if (s.maintenance().isEmpty() || !vms.isEmpty()) {
            actions.add(
                    new ServerAction.CallFenceAgent(s.server().name(), s.server().incarnation()));
        }
    }

    private static Decision<ServerEvent, ServerAction> whenFencing(
            Fencing s, Instant at, ServerInput input) {
        var server = s.server();
        return switch (input) {
            case ServerInput.Join join -> ServerAdmission.next(at, s, join, s.vms());
            case ServerInput.Lost _ -> ignored("already being fenced");
            case ServerInput.Heard _ -> ignored("already being fenced");
            case ServerInput.Leaves(var incarnation)
                    when incarnation.equals(server.incarnation()) ->
                    prove(server, s.vms(), at, farewell(at));
            case ServerInput.Leaves _ -> ignored("refers to a different fencing operation");
            case ServerInput.LeaseWaited(var incarnation, var doubt, var detail, _)
                    when incarnation.equals(server.incarnation())
                            && doubt == ServerAction.AwaitLease.FENCED ->
                    prove(
                            server,
                            s.vms(),
                            at,
                            new Proof(
                                    Proof.Kind.LEASE,
                                    detail + s.agentFailure().map(": "::concat).orElse(""),
                                    at));
            case ServerInput.LeaseWaited _ -> ignored("refers to a different fencing operation");
            case ServerInput.AgentAnswered answer
                    when !answer.incarnation().equals(server.incarnation()) ->
                    ignored("refers to a different fencing operation");
            case ServerInput.AgentAnswered(_, var off, var detail)
                    when off && s.agentFailure().isEmpty() ->
                    prove(server, s.vms(), at, new Proof(Proof.Kind.AGENT, detail, at));
            case ServerInput.AgentAnswered(_, _, var detail) ->
                    s.agentFailure().isPresent()
                            ? ignored("fence agent failure already recorded")
                            : accepted(new FenceAgentFailed(at, detail));
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(reserve, server.name(), "being fenced");
            case ServerInput.Release _ -> ignored("reservations end with the incarnation");
            case ServerInput.ComponentsTold _ -> ignored("already down");
            case ServerInput.LacksTold _ -> ignored("already down");
            case ServerInput.AskStanding ask ->
                    standing(
                            server,
                            at,
                            ask,
                            Optional.of(
                                    new VmInput.ServerLost(
                                            server.name(), server.incarnation(), s.evidence())));
            case ServerInput.LossAged(var number) -> ServerCalm.aged(s, at, number);
            case ServerInput.CooledDown _ -> ignored("already down");
            case ServerInput.EndQuarantine _ -> ServerCalm.release(s, at);
            case ServerInput.Maintain wish -> ServerCalm.maintain(s, at, wish);
            case ServerInput.ConfirmOff confirm ->
                    ServerCalm.confirmed(s, confirm, () -> ignored("already being fenced"));
        };
    }

    private static Decision<ServerEvent, ServerAction> whenFenced(
            Fenced s, Instant at, ServerInput input) {
        var server = s.server();
        return switch (input) {
            case ServerInput.Join join when voids(s, join) -> distrust(s, at);
            case ServerInput.Join join -> ServerAdmission.next(at, s, join, List.of());
            case ServerInput.Lost _ -> ignored("already fenced");
            case ServerInput.Heard _ -> ignored("already fenced");
            case ServerInput.Leaves _ -> ignored("already fenced");
            case ServerInput.LeaseWaited _ -> ignored("fencing already confirmed");
            // Stronger than lease expiry, which proves nothing about an instance in lockstep.
            case ServerInput.AgentAnswered(var incarnation, var off, var detail)
                    when off
                            && incarnation.equals(server.incarnation())
                            && s.proof().kind() == Proof.Kind.LEASE ->
                    accepted(
                            new FencingProved(
                                    at, incarnation, new Proof(Proof.Kind.AGENT, detail, at)));
            case ServerInput.AgentAnswered _ -> ignored("fencing already confirmed");
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(
                            reserve, server.name(), "fenced and has not rejoined");
            case ServerInput.Release _ -> ignored("reservations ended with the incarnation");
            case ServerInput.ComponentsTold _ -> ignored("already down");
            case ServerInput.LacksTold _ -> ignored("already down");
            case ServerInput.AskStanding ask ->
                    standing(
                            server,
                            at,
                            ask,
                            Optional.of(
                                    new VmInput.FenceProved(
                                            server.name(), server.incarnation(), s.proof())));
            case ServerInput.LossAged(var number) -> ServerCalm.aged(s, at, number);
            case ServerInput.CooledDown _ -> ignored("already down");
            case ServerInput.EndQuarantine _ -> ServerCalm.release(s, at);
            case ServerInput.Maintain wish -> ServerCalm.maintain(s, at, wish);
            case ServerInput.ConfirmOff confirm ->
                    ServerCalm.confirmed(
                            s,
                            confirm,
                            () ->
                                    s.proof().kind() == Proof.Kind.LEASE
                                            ? accepted(
                                                    new FencingProved(
                                                            at,
                                                            server.incarnation(),
                                                            ServerCalm.proof(at)))
                                            : ignored("fencing already confirmed"));
        };
    }

    /**
     * Whether a server that a fence agent or an operator confirmed as off has sent a message
     * (safety.md 15). A long-delayed message looks the same, but only costs a lease wait, and only
     * for VMs that have not restarted yet.
     */
    private static boolean voids(Fenced s, ServerInput.Join join) {
        boolean told =
                s.proof().kind() == Proof.Kind.AGENT || s.proof().kind() == Proof.Kind.PERSON;
        return told
                && join.holding().equals(s.server().incarnation())
                && join.bootId().equals(s.server().bootId())
                && !join.clean();
    }

    private static Decision<ServerEvent, ServerAction> distrust(Fenced s, Instant at) {
        var server = s.server();
        return accepted(
                new ServerEvent.ProofVoided(
                        at,
                        server.incarnation(),
                        s.proof().kind() == Proof.Kind.PERSON
                                ? "the server responded after an operator had confirmed it was off"
                                : "the server responded after its fence agent had confirmed it was off, so the agent is not trusted"),
                ServerAction.AwaitLease.of(server, ServerAction.AwaitLease.FENCED),
                new ServerAction.TellClean(server.name(), server.incarnation(), true));
    }

    private static Accepted<ServerEvent, ServerAction> prove(
            Server server, List<VmName> vms, Instant at, Proof proof) {
        var actions = new ArrayList<ServerAction>();
        ServerAdmission.tellProved(actions, server, vms, proof);
        return new Accepted<>(List.of(new FencingProved(at, server.incarnation(), proof)), actions);
    }

    /**
     * @param news the report on the latest incarnation; empty while it is live
     */
    static Decision<ServerEvent, ServerAction> standing(
            Server server, Instant at, ServerInput.AskStanding ask, Optional<VmInput> news) {
        if (server.incarnation().isAfter(ask.incarnation())) {
            // A newer incarnation implies that the older one was confirmed stopped.
            var proof = new Proof(Proof.Kind.CLEANED, "the server has a newer incarnation", at);
            return tell(
                    new ServerAction.TellVm(
                            ask.vm(),
                            new VmInput.FenceProved(server.name(), ask.incarnation(), proof)));
        }
        return news.isEmpty()
                ? ignored("live")
                : tell(new ServerAction.TellVm(ask.vm(), news.get()));
    }

    private static void tellLost(
            List<ServerAction> actions, Server server, List<VmName> vms, List<Evidence> evidence) {
        for (var vm : vms) {
            actions.add(
                    new ServerAction.TellVm(
                            vm,
                            new VmInput.ServerLost(server.name(), server.incarnation(), evidence)));
        }
    }

    /** The actions to resend after a restart, derived from the state alone. */
    public static List<ServerAction> pending(ServerState state) {
        return switch (state) {
            case Unknown _ -> List.of();
            case Live s -> ServerCalm.pending(s);
            case Doubted s -> {
                var actions = new ArrayList<>(ServerCalm.pending(s));
                actions.add(ServerAction.AwaitLease.of(s.server(), s.number()));
                yield actions;
            }
            case Fenced s -> ServerCalm.pending(s);
            case Fencing s -> {
                var actions = new ArrayList<>(ServerCalm.pending(s));
                // Do not call the agent again. It may already have powered the server off while
                // there was no quorum to record that, and the server may now be back.
                actions.add(ServerAction.AwaitLease.of(s.server(), ServerAction.AwaitLease.FENCED));
                tellLost(actions, s.server(), s.vms(), s.evidence());
                yield actions;
            }
        };
    }

    private static Decision<ServerEvent, ServerAction> accepted(
            ServerEvent event, ServerAction... actions) {
        return new Accepted<>(List.of(event), List.of(actions));
    }

    private static Decision<ServerEvent, ServerAction> tell(ServerAction action) {
        return new Accepted<>(List.of(), List.of(action));
    }

    private static Decision<ServerEvent, ServerAction> ignored(String why) {
        return new Ignored<>(why);
    }
}
