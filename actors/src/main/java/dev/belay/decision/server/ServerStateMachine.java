package dev.belay.decision.server;

import dev.belay.decision.Component;
import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.ServerEvent.FenceAgentFailed;
import dev.belay.decision.server.ServerEvent.FencingBegan;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FencingSuspended;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.server.ServerState.Server;
import dev.belay.decision.server.ServerState.Suspect;
import dev.belay.decision.server.ServerState.Unknown;
import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The pure state machine for one server's lifecycle.
 *
 * <pre>
 *  Unknown --Join--> Live --Lost--> Suspect --LeaseExpired--> Fenced
 *  Suspect --Responded--> Live
 *  Live, Suspect --Lost (IMMEDIATE)--> Fencing
 *  Fencing --LeaseExpired, or powered off by the fence agent--> Fenced
 *  Fenced --Join of an incarnation that was confirmed off--> Fencing
 *  Live, Suspect, Fencing, Fenced --Join after cleanup--> Live (next incarnation)
 * </pre>
 *
 * <p>An incarnation is the server's generation number. A new incarnation starts only after
 * everything that the previous incarnation ran is known to have stopped.
 *
 * <p>{@link FencingBegan} only begins the fencing. It is complete once there is proof: the lease
 * expired, the server rebooted or stopped its own VMs, or the fence agent or an operator confirmed
 * that the server is off.
 */
public final class ServerStateMachine {
    private ServerStateMachine() {}

    /**
     * Decides how to handle an input.
     *
     * @param at wall-clock time, stored with the events but never used in decisions
     */
    public static Decision<ServerEvent, ServerAction> decide(
            ServerName name, ServerState state, Instant at, ServerInput input) {
        return switch (state) {
            case Unknown _ -> whenUnknown(name, at, input);
            case Live s -> whenLive(s, at, input);
            case Suspect s -> ServerSuspicion.decide(s, at, input);
            case Fencing s -> whenFencing(s, at, input);
            case Fenced s -> whenFenced(s, at, input);
        };
    }

    private static Decision<ServerEvent, ServerAction> whenUnknown(
            ServerName name, Instant at, ServerInput input) {
        return switch (input) {
            // An unknown server may still have leftover VM processes, so it must clean up first.
            case ServerInput.Join join
                    when !join.cleanedUp() || !join.lastIncarnation().equals(Incarnation.NONE) ->
                    actionOnly(new ServerAction.RequestCleanup(name, Incarnation.NONE, true));
            case ServerInput.Join join -> ServerAdmission.admitNewServer(at, name, join);
            case ServerInput.Lost _ -> ignored("never admitted");
            case ServerInput.Responded _ -> ignored("never admitted");
            case ServerInput.SignedOff _ -> ignored("never admitted");
            case ServerInput.LeaseExpired _ -> ignored("never admitted");
            case ServerInput.FenceAgentFinished _ -> ignored("never admitted");
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(reserve, name, "never admitted to the cluster");
            case ServerInput.Release _ -> ignored("never admitted");
            case ServerInput.QueryIncarnationStatus _ -> ignored("never admitted");
            case ServerInput.ComponentsReported _ -> ignored("never admitted");
            case ServerInput.MissingPrerequisitesReported _ -> ignored("never admitted");
            case ServerInput.FailureExpired _ -> ignored("never admitted");
            case ServerInput.CooledDown _ -> ignored("never admitted");
            case ServerInput.Request _ ->
                    new Rejected<>(
                            Reason.NOT_FOUND,
                            "Server '%s' was never admitted to the cluster".formatted(name));
        };
    }

    private static Decision<ServerEvent, ServerAction> whenLive(
            Live state, Instant at, ServerInput input) {
        var server = state.server();
        return switch (input) {
            // The boot ID must match too. If it does not, the current incarnation may have been
            // issued for a delayed join request from the previous boot. No running process holds
            // such an incarnation, so the case below issues a new incarnation.
            case ServerInput.Join join
                    when join.lastIncarnation().equals(server.incarnation())
                            && join.bootId().equals(server.bootId())
                            && !join.cleanedUp() ->
                    ServerAdmission.readmit(state, at, join);
            case ServerInput.Join join ->
                    ServerAdmission.admitNextIncarnation(
                            at, state, join, ServerReservations.vmsWithReservations(state));
            case ServerInput.Lost lost when !lost.incarnation().equals(server.incarnation()) ->
                    ignored("not about the current incarnation " + server.incarnation());
            // While automatic failover is disarmed, the server is not fenced: it may return before
            // its lease expires, and its VMs could not fail over anyway.
            case ServerInput.Lost lost when !lost.failoverEnabled() ->
                    ignored("not fenced because automatic failover is disarmed");
            case ServerInput.Lost lost when ServerDamping.isMassFailure(lost) ->
                    state.fencingSuspension().isPresent()
                            ? ignored("fencing is already suspended")
                            : accepted(
                                    new FencingSuspended(
                                            at,
                                            lost.unreachableServerCount(),
                                            lost.totalServerCount()));
            case ServerInput.Lost lost when lost.fencingFutile() ->
                    ignored("fencing would recover no VM");
            case ServerInput.Lost lost when lost.mode() == ServerInput.FencingMode.IMMEDIATE ->
                    startFencing(state, at, lost.evidence());
            case ServerInput.Lost lost -> ServerSuspicion.begin(state, at, lost);
            case ServerInput.Responded _ -> ignored("live");
            case ServerInput.SignedOff signOff -> onSignedOff(state, at, signOff);
            case ServerInput.LeaseExpired _ -> ignored("not being fenced");
            case ServerInput.FenceAgentFinished _ -> ignored("not being fenced");
            case ServerInput.Reserve reserve -> ServerReservations.reserve(state, at, reserve);
            case ServerInput.Release release -> ServerReservations.release(state, at, release);
            case ServerInput.QueryIncarnationStatus query ->
                    replyWithStatus(server, at, query, Optional.empty());
            case ServerInput.ComponentsReported report -> onComponentsReported(state, at, report);
            case ServerInput.MissingPrerequisitesReported report ->
                    onPrerequisitesReported(state, at, report);
            case ServerInput.FailureExpired(var failureNumber) ->
                    ServerDamping.onFailureExpired(state, at, failureNumber);
            case ServerInput.CooledDown(var incarnation) ->
                    ServerDamping.onCooledDown(state, at, incarnation);
            case ServerInput.EndQuarantine _ -> ServerDamping.onEndQuarantineRequest(state, at);
            case ServerInput.MaintenanceRequest request ->
                    ServerDamping.onMaintenanceRequest(state, at, request);
            case ServerInput.ConfirmOff confirmation ->
                    ServerDamping.onConfirmOff(
                            state,
                            confirmation,
                            () ->
                                    startFencing(
                                            state, at, ServerDamping.operatorEvidence(at, server)));
        };
    }

    static Decision<ServerEvent, ServerAction> onComponentsReported(
            Live state, Instant at, ServerInput.ComponentsReported report) {
        if (!report.incarnation().equals(state.server().incarnation())) {
            return ignored("not about the current incarnation " + state.server().incarnation());
        }
        var components = componentsToStore(state.components(), report.components());
        return components.equals(state.components())
                ? ignored("already known")
                : accepted(new ServerEvent.ComponentsChanged(at, components));
    }

    /**
     * Stores a speed only while it is too low. A slow disk or link stays slow until it is measured
     * again, even if the node process restarts (safety rule 37).
     */
    private static List<Component> componentsToStore(
            List<Component> stored, List<Component> readings) {
        var measured =
                readings.stream()
                        .filter(reading -> reading.health() != Component.Health.UNKNOWN)
                        .toList();
        return Stream.concat(
                        readings.stream()
                                .filter(reading ->
                                        !reading.kind().describesSpeed() || reading.isUnhealthy())
                                .filter(reading ->
                                        measured.contains(reading)
                                                || stored.stream()
                                                        .noneMatch(old ->
                                                                old.isSameComponent(reading)
                                                                        && isUnreadFault(
                                                                                old, readings))),
                        stored.stream()
                                .filter(old ->
                                        old.kind().describesSpeed() || isUnreadFault(old, readings))
                                .filter(old -> measured.stream().noneMatch(old::isSameComponent))
                                // Nothing shows any longer that it works.
                                .map(Component::offProbation))
                .toList();
    }

    /** A sensor that has stopped answering does not show that a failed part was replaced. */
    private static boolean isUnreadFault(Component stored, List<Component> readings) {
        return (stored.kind().describesRedundancy() || stored.kind() == Component.Kind.DISK)
                && stored.isUnhealthy()
                && readings.stream().anyMatch(reading -> reading.hidesHealthOf(stored));
    }

    static Decision<ServerEvent, ServerAction> onPrerequisitesReported(
            Live state, Instant at, ServerInput.MissingPrerequisitesReported report) {
        if (!report.incarnation().equals(state.server().incarnation())) {
            return ignored("not about the current incarnation " + state.server().incarnation());
        }
        return report.startReports().equals(state.startReports())
                ? ignored("already known")
                : accepted(new ServerEvent.MissingPrerequisitesChanged(at, report.startReports()));
    }

    static Accepted<ServerEvent, ServerAction> startFencing(
            Live state, Instant at, List<Evidence> evidence) {
        var server = state.server();
        var events = new ArrayList<ServerEvent>();
        var actions = new ArrayList<ServerAction>();
        events.add(new FencingBegan(at, server.name(), server.incarnation(), evidence));
        actions.add(
                ServerAction.AwaitLeaseExpiry.of(
                        server, ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID));
        addFenceAgentCall(actions, state, ServerReservations.vmsWithReservations(state));
        addLostNotifications(
                actions, server, ServerReservations.vmsWithReservations(state), evidence);
        // Outages are expected in maintenance mode and do not count toward quarantine.
        if (state.maintenance().isEmpty()) {
            ServerDamping.recordFailure(state.failures(), at, events, actions);
        }
        return new Accepted<>(events, actions);
    }

    /**
     * Handles an orderly shutdown. The server has stopped all its VMs, so no failure is counted,
     * and there is no need to wait for its lease to expire.
     */
    static Decision<ServerEvent, ServerAction> onSignedOff(
            Live state, Instant at, ServerInput.SignedOff signOff) {
        var server = state.server();
        if (!signOff.incarnation().equals(server.incarnation())) {
            return ignored("not about the current incarnation " + server.incarnation());
        }
        var completion =
                completeFencing(
                        server,
                        ServerReservations.vmsWithReservations(state),
                        at,
                        shutdownProof(at));
        var events = new ArrayList<ServerEvent>();
        events.add(new FencingBegan(at, server.name(), server.incarnation(), List.of()));
        events.addAll(completion.events());
        return new Accepted<>(events, completion.actions());
    }

    private static FencingProof shutdownProof(Instant at) {
        return new FencingProof(
                FencingProof.Kind.VMS_TERMINATED,
                "the server stopped all its VMs and shut down",
                at);
    }

    /**
     * Skips a server that is in maintenance and already evacuated: no VM is waiting for it to be
     * fenced, and the operator does not want it powered off.
     */
    private static void addFenceAgentCall(
            List<ServerAction> actions, Registered state, List<VmName> vms) {
        if (state.maintenance().isEmpty() || !vms.isEmpty()) {
            actions.add(
                    new ServerAction.CallFenceAgent(
                            state.server().name(), state.server().incarnation()));
        }
    }

    private static Decision<ServerEvent, ServerAction> whenFencing(
            Fencing state, Instant at, ServerInput input) {
        var server = state.server();
        return switch (input) {
            case ServerInput.Join join ->
                    ServerAdmission.admitNextIncarnation(at, state, join, state.vms());
            case ServerInput.Lost _ -> ignored("already being fenced");
            case ServerInput.Responded _ -> ignored("already being fenced");
            case ServerInput.SignedOff(var incarnation)
                    when incarnation.equals(server.incarnation()) ->
                    completeFencing(server, state.vms(), at, shutdownProof(at));
            case ServerInput.SignedOff _ -> ignored("refers to a different fencing operation");
            case ServerInput.LeaseExpired(var incarnation, var suspicionId, var detail, _)
                    when incarnation.equals(server.incarnation())
                            && suspicionId == ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID ->
                    completeFencing(
                            server,
                            state.vms(),
                            at,
                            new FencingProof(
                                    FencingProof.Kind.LEASE,
                                    detail + state.agentFailure().map(": "::concat).orElse(""),
                                    at));
            case ServerInput.LeaseExpired _ -> ignored("refers to a different fencing operation");
            case ServerInput.FenceAgentFinished result
                    when !result.incarnation().equals(server.incarnation()) ->
                    ignored("refers to a different fencing operation");
            case ServerInput.FenceAgentFinished(_, var poweredOff, var detail)
                    when poweredOff && state.agentFailure().isEmpty() ->
                    completeFencing(
                            server,
                            state.vms(),
                            at,
                            new FencingProof(FencingProof.Kind.AGENT, detail, at));
            case ServerInput.FenceAgentFinished(_, _, var detail) ->
                    state.agentFailure().isPresent()
                            ? ignored("fence agent failure already recorded")
                            : accepted(new FenceAgentFailed(at, detail));
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(reserve, server.name(), "being fenced");
            case ServerInput.Release _ -> ignored("reservations end with the incarnation");
            case ServerInput.ComponentsReported _ -> ignored("already down");
            case ServerInput.MissingPrerequisitesReported _ -> ignored("already down");
            case ServerInput.QueryIncarnationStatus query ->
                    replyWithStatus(
                            server,
                            at,
                            query,
                            Optional.of(
                                    new VmInput.ServerLost(
                                            server.name(),
                                            server.incarnation(),
                                            state.evidence())));
            case ServerInput.FailureExpired(var failureNumber) ->
                    ServerDamping.onFailureExpired(state, at, failureNumber);
            case ServerInput.CooledDown _ -> ignored("already down");
            case ServerInput.EndQuarantine _ -> ServerDamping.onEndQuarantineRequest(state, at);
            case ServerInput.MaintenanceRequest request ->
                    ServerDamping.onMaintenanceRequest(state, at, request);
            case ServerInput.ConfirmOff confirmation ->
                    ServerDamping.onConfirmOff(
                            state, confirmation, () -> ignored("already being fenced"));
        };
    }

    private static Decision<ServerEvent, ServerAction> whenFenced(
            Fenced state, Instant at, ServerInput input) {
        var server = state.server();
        return switch (input) {
            case ServerInput.Join join when contradictsProof(state, join) -> voidProof(state, at);
            case ServerInput.Join join ->
                    ServerAdmission.admitNextIncarnation(at, state, join, List.of());
            // The first call ends with its coordinator. The entity makes one call at most.
            case ServerInput.Lost lost
                    when state.proof().kind() == FencingProof.Kind.LEASE
                            && lost.incarnation().equals(server.incarnation())
                            && lost.failoverEnabled()
                            && lost.mode()
                                    == ServerInput.FencingMode.POWER_OFF_AFTER_LEASE_EXPIRY ->
                    actionOnly(
                            new ServerAction.CallFenceAgent(server.name(), server.incarnation()));
            case ServerInput.Lost _ -> ignored("already fenced");
            case ServerInput.Responded _ -> ignored("already fenced");
            case ServerInput.SignedOff _ -> ignored("already fenced");
            case ServerInput.LeaseExpired _ -> ignored("fencing already confirmed");
            // A confirmed power-off is stronger proof than lease expiry, because a lockstep VM can
            // keep running without a lease.
            case ServerInput.FenceAgentFinished(var incarnation, var poweredOff, var detail)
                    when poweredOff
                            && incarnation.equals(server.incarnation())
                            && state.proof().kind() == FencingProof.Kind.LEASE ->
                    accepted(
                            new FencingProved(
                                    at,
                                    incarnation,
                                    new FencingProof(FencingProof.Kind.AGENT, detail, at)));
            case ServerInput.FenceAgentFinished _ -> ignored("fencing already confirmed");
            case ServerInput.Reserve reserve ->
                    ServerReservations.refuse(
                            reserve, server.name(), "fenced and has not rejoined");
            case ServerInput.Release _ -> ignored("reservations ended with the incarnation");
            case ServerInput.ComponentsReported _ -> ignored("already down");
            case ServerInput.MissingPrerequisitesReported _ -> ignored("already down");
            case ServerInput.QueryIncarnationStatus query ->
                    replyWithStatus(
                            server,
                            at,
                            query,
                            Optional.of(
                                    new VmInput.FenceProved(
                                            server.name(), server.incarnation(), state.proof())));
            case ServerInput.FailureExpired(var failureNumber) ->
                    ServerDamping.onFailureExpired(state, at, failureNumber);
            case ServerInput.CooledDown _ -> ignored("already down");
            case ServerInput.EndQuarantine _ -> ServerDamping.onEndQuarantineRequest(state, at);
            case ServerInput.MaintenanceRequest request ->
                    ServerDamping.onMaintenanceRequest(state, at, request);
            case ServerInput.ConfirmOff confirmation ->
                    ServerDamping.onConfirmOff(
                            state,
                            confirmation,
                            () ->
                                    state.proof().kind() == FencingProof.Kind.LEASE
                                                    && !confirmation.sawUnfenced()
                                            ? accepted(
                                                    new FencingProved(
                                                            at,
                                                            server.incarnation(),
                                                            ServerDamping.operatorProof(at)))
                                            : ignored("fencing already confirmed"));
        };
    }

    /**
     * Returns whether the join request comes from an incarnation that was confirmed as powered off.
     * If so, the fencing proof must be voided (safety rule 15).
     *
     * <p>The request may merely have been delayed. Voiding the proof is then harmless: VMs that
     * have not restarted yet just wait for the lease to expire.
     */
    private static boolean contradictsProof(Fenced state, ServerInput.Join join) {
        boolean wasConfirmedOff =
                state.proof().kind() == FencingProof.Kind.AGENT
                        || state.proof().kind() == FencingProof.Kind.OPERATOR;
        return wasConfirmedOff
                && join.lastIncarnation().equals(state.server().incarnation())
                && join.bootId().equals(state.server().bootId())
                && !join.cleanedUp();
    }

    private static Decision<ServerEvent, ServerAction> voidProof(Fenced state, Instant at) {
        var server = state.server();
        return accepted(
                new ServerEvent.FencingProofVoided(
                        at,
                        server.incarnation(),
                        state.proof().kind() == FencingProof.Kind.OPERATOR
                                ? "the server responded after an operator had confirmed it was off"
                                : "the server responded after its fence agent had confirmed it was off, so the agent is not trusted"),
                ServerAction.AwaitLeaseExpiry.of(
                        server, ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID),
                new ServerAction.RequestCleanup(server.name(), server.incarnation(), true));
    }

    private static Accepted<ServerEvent, ServerAction> completeFencing(
            Server server, List<VmName> vms, Instant at, FencingProof proof) {
        var actions = new ArrayList<ServerAction>();
        ServerAdmission.addFencingProofNotifications(actions, server, vms, proof);
        return new Accepted<>(List.of(new FencingProved(at, server.incarnation(), proof)), actions);
    }

    /**
     * Sends an incarnation's status to the VM entity (event-sourced actor) that asked for it.
     *
     * @param status the reply for the latest incarnation, or empty if it is live and no reply is
     *     needed
     */
    static Decision<ServerEvent, ServerAction> replyWithStatus(
            Server server,
            Instant at,
            ServerInput.QueryIncarnationStatus query,
            Optional<VmInput> status) {
        if (server.incarnation().isAfter(query.incarnation())) {
            // A newer incarnation implies that the older one was confirmed stopped.
            var proof =
                    new FencingProof(
                            FencingProof.Kind.VMS_TERMINATED,
                            "the server has a newer incarnation",
                            at);
            return actionOnly(
                    new ServerAction.NotifyVm(
                            query.vm(),
                            new VmInput.FenceProved(server.name(), query.incarnation(), proof)));
        }
        return status.isEmpty()
                ? ignored("live")
                : actionOnly(new ServerAction.NotifyVm(query.vm(), status.get()));
    }

    private static void addLostNotifications(
            List<ServerAction> actions, Server server, List<VmName> vms, List<Evidence> evidence) {
        for (var vm : vms) {
            actions.add(
                    new ServerAction.NotifyVm(
                            vm,
                            new VmInput.ServerLost(server.name(), server.incarnation(), evidence)));
        }
    }

    /**
     * Returns the actions to resend when the server's entity restarts, derived from the state
     * alone.
     */
    public static List<ServerAction> pendingActions(ServerState state) {
        return switch (state) {
            case Unknown _ -> List.of();
            case Live s -> ServerDamping.pendingTimers(s);
            case Suspect s -> {
                var actions = new ArrayList<>(ServerDamping.pendingTimers(s));
                actions.add(ServerAction.AwaitLeaseExpiry.of(s.server(), s.suspicionId()));
                yield actions;
            }
            case Fenced s -> ServerDamping.pendingTimers(s);
            case Fencing s -> {
                var actions = new ArrayList<>(ServerDamping.pendingTimers(s));
                // Do not call the fence agent again, because it could power off a recovered server.
                // An earlier call may have succeeded while there was no quorum to record the
                // result, and the server may have booted since then.
                actions.add(
                        ServerAction.AwaitLeaseExpiry.of(
                                s.server(), ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID));
                addLostNotifications(actions, s.server(), s.vms(), s.evidence());
                yield actions;
            }
        };
    }

    private static Decision<ServerEvent, ServerAction> accepted(
            ServerEvent event, ServerAction... actions) {
        return new Accepted<>(List.of(event), List.of(actions));
    }

    private static Decision<ServerEvent, ServerAction> actionOnly(ServerAction action) {
        return new Accepted<>(List.of(), List.of(action));
    }

    private static Decision<ServerEvent, ServerAction> ignored(String reason) {
        return new Ignored<>(reason);
    }
}
