package dev.belay.decision.server;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Reason;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerEvent.FailureCounted;
import dev.belay.decision.server.ServerEvent.FailureForgotten;
import dev.belay.decision.server.ServerEvent.MaintenanceBegan;
import dev.belay.decision.server.ServerEvent.MaintenanceEnded;
import dev.belay.decision.server.ServerEvent.QuarantineBegan;
import dev.belay.decision.server.ServerEvent.QuarantineEnded;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.model.Incarnation;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * What keeps a cluster calm: a server that flaps, or that somebody works on, gets no new VMs, and
 * nobody fences them all.
 */
final class ServerDamping {
    private ServerDamping() {}

    /** safety.md 16: when most vanished it is more likely us, or what they all depend on. */
    static boolean isMassFailure(ServerInput.Lost lost) {
        return lost.vanishedServers() >= 2 && lost.vanishedServers() * 2 > lost.totalServers();
    }

    /** One more loss; the last that it takes puts the server into quarantine. */
    static void recordFailure(
            FailureHistory failures, Instant at, List<ServerEvent> events, List<ServerAction> actions) {
        long failureNumber = failures.count() + 1;
        events.add(new FailureCounted(at, failureNumber));
        var updated = failures.withFailure(failureNumber);
        if (updated.quarantined()) {
            return;
        }
        if (updated.recent().size() >= FailureHistory.QUARANTINE_THRESHOLD) {
            events.add(new QuarantineBegan(at, updated.recent().size()));
        } else {
            actions.add(new ServerAction.ScheduleFailureExpiry(failureNumber));
        }
    }

    /**
     * In quarantine no loss ages: it ends by being up for long enough, or by an operator's word.
     */
    static Decision<ServerEvent, ServerAction> onFailureExpired(Registered state, Instant at, long failureNumber) {
        return state.failures().quarantined() || !state.failures().recent().contains(failureNumber)
                ? new Ignored<>("this failure no longer counts")
                : new Accepted<>(List.of(new FailureForgotten(at, failureNumber)), List.of());
    }

    static Decision<ServerEvent, ServerAction> onCooledDown(
            Live state, Instant at, Incarnation incarnation) {
        return !state.failures().quarantined() || !incarnation.equals(state.server().incarnation())
                ? new Ignored<>("not the quarantined incarnation")
                : endQuarantine(at, "the server stayed up for the full cool-down period");
    }

    static Decision<ServerEvent, ServerAction> releaseFromQuarantine(Registered state, Instant at) {
        // Else the next loss would put one into quarantine that was just said to be well.
        return state.failures().quarantined() || !state.failures().recent().isEmpty()
                ? endQuarantine(at, "requested by an operator")
                : new Ignored<>("no recent failures");
    }

    static Decision<ServerEvent, ServerAction> onMaintenanceRequest(
            Registered state, Instant at, ServerInput.MaintenanceRequest request) {
        var current = state.maintenance();
        return switch (request) {
            // Whoever asks again to see how far it is does not take back what they asked for.
            case ServerInput.BeginMaintenance(var restartVms)
                    when current.isPresent() && (current.get().restartVms() || !restartVms) ->
                    new Ignored<>("already in maintenance mode");
            case ServerInput.BeginMaintenance(var restartVms) ->
                    new Accepted<>(List.of(new MaintenanceBegan(at, restartVms)), List.of());
            case ServerInput.EndMaintenance _ ->
                    current.isPresent()
                            ? new Accepted<>(List.of(new MaintenanceEnded(at)), List.of())
                            : new Ignored<>("not in maintenance mode");
        };
    }

    /**
     * A person's word counts for the life that they looked at, and not against what is seen. It is
     * evidence and no proof: a wrong word costs that server its VMs, and never runs one twice. Said
     * once more of a server whose lease was waited out, it is the proof that the lease is not: for
     * halves of pairs, whose disks nobody else has, so that none starts before its server is back.
     */
    static Decision<ServerEvent, ServerAction> onConfirmOff(
            Registered state,
            ServerInput.ConfirmOff confirmation,
            Supplier<Decision<ServerEvent, ServerAction>> onValid) {
        var server = state.server();
        if (!confirmation.incarnation().equals(server.incarnation())) {
            return new Rejected<>(
                    Reason.CONFLICT,
                    "Confirmation rejected: server '%s' has since rejoined as incarnation %s"
                            .formatted(server.name(), server.incarnation()));
        }
        return confirmation.responding()
                ? new Rejected<>(
                        Reason.CONFLICT,
                        "Confirmation rejected: server '%s' is responding, so it is not powered off"
                                .formatted(server.name()))
                : onValid.get();
    }

    static List<Evidence> operatorEvidence(Instant at, ServerState.Server server) {
        return List.of(
                new Evidence(
                        at,
                        "operator",
                        "an operator confirmed that " + server.name() + " is powered off"));
    }

    static FencingProof operatorProof(Instant at) {
        return new FencingProof(
                FencingProof.Kind.PERSON, "an operator confirmed that the server is powered off", at);
    }

    private static Decision<ServerEvent, ServerAction> endQuarantine(Instant at, String reason) {
        return new Accepted<>(List.of(new QuarantineEnded(at, reason)), List.of());
    }

    /** Timers that a new process starts afresh, so that a quarantine lasts rather longer. */
    static List<ServerAction> pendingTimers(Registered state) {
        if (!state.failures().quarantined()) {
            return state.failures().recent().stream()
                    .<ServerAction>map(ServerAction.ScheduleFailureExpiry::new)
                    .toList();
        }
        var actions = new ArrayList<ServerAction>();
        if (state instanceof Live live) {
            actions.add(new ServerAction.ScheduleCoolDown(live.server().incarnation()));
        }
        return actions;
    }
}
