package dev.belay.decision.server;

import static dev.belay.decision.Decision.conflict;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerEvent.FailureCounted;
import dev.belay.decision.server.ServerEvent.FailureForgotten;
import dev.belay.decision.server.ServerEvent.MaintenanceBegan;
import dev.belay.decision.server.ServerEvent.MaintenanceEnded;
import dev.belay.decision.server.ServerEvent.QuarantineBegan;
import dev.belay.decision.server.ServerEvent.QuarantineEnded;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.model.Incarnation;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Keeps the cluster from overreacting to server failures, and handles the related operator
 * requests. A server in maintenance gets no new VMs. A server that is quarantined after repeated
 * failures gets new VMs only as a last resort. Fencing is suspended when most servers become
 * unreachable at once.
 */
final class ServerDamping {
    private ServerDamping() {}

    /**
     * Returns whether most servers became unreachable at once. The likely cause is then a fault in
     * this node or in shared equipment, such as a switch (safety rule 16).
     */
    static boolean isMassFailure(ServerInput.Lost lost) {
        return lost.unreachableServerCount() >= 2
                && lost.unreachableServerCount() * 2 > lost.totalServerCount();
    }

    /** Records a failure, and quarantines a server with too many recent failures. */
    static void recordFailure(
            FailureHistory failures,
            Instant at,
            List<ServerEvent> events,
            List<ServerAction> actions) {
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
     * Failures do not expire during quarantine. A quarantine ends only at an operator's request, or
     * when the server has stayed up for a full cool-down period.
     */
    static Decision<ServerEvent, ServerAction> onFailureExpired(
            Registered state, Instant at, long failureNumber) {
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

    static Decision<ServerEvent, ServerAction> onEndQuarantineRequest(
            Registered state, Instant at) {
        // Also clear the failures of a server that is not quarantined yet. Otherwise a single
        // failure could quarantine a server that the operator has just declared healthy.
        return state.failures().quarantined() || !state.failures().recent().isEmpty()
                ? endQuarantine(at, "requested by an operator")
                : new Ignored<>("no recent failures");
    }

    static Decision<ServerEvent, ServerAction> onMaintenanceRequest(
            Registered state, Instant at, ServerInput.MaintenanceRequest request) {
        var current = state.maintenance();
        return switch (request) {
            // A shutdown has ended its maintenance mode by now, and nobody would end it again.
            case ServerInput.BeginMaintenance(_, var bootId)
                    when bootId.isPresent()
                            && (state instanceof ServerState.Fenced
                                    || !bootId.get().equals(state.server().bootId())) ->
                    new Ignored<>("that shutdown is over");
            // An operator may repeat the request to check progress. That must not turn restartVms
            // off again.
            case ServerInput.BeginMaintenance(var restartVms, _)
                    when current.isPresent() && (current.get().restartVms() || !restartVms) ->
                    new Ignored<>("already in maintenance mode");
            case ServerInput.BeginMaintenance(var restartVms, _) ->
                    new Accepted<>(List.of(new MaintenanceBegan(at, restartVms)), List.of());
            case ServerInput.EndMaintenance _ ->
                    current.isPresent()
                            ? new Accepted<>(List.of(new MaintenanceEnded(at)), List.of())
                            : new Ignored<>("not in maintenance mode");
        };
    }

    /**
     * Validates an operator's confirmation that a server is powered off.
     *
     * <p>For a live or suspect server, a confirmation only starts fencing. If the operator is
     * wrong, the server's VMs stop, but no VM runs twice.
     *
     * <p>Once the server is fenced by lease expiry, a single confirmation is trusted as proof that
     * it is off (safety rule 15). That proof also covers the VMs that can keep running without a
     * lease (safety rules 14, 34). Such a VM can restart only on a server that has its disks.
     */
    static Decision<ServerEvent, ServerAction> onConfirmOff(
            Registered state,
            ServerInput.ConfirmOff confirmation,
            Supplier<Decision<ServerEvent, ServerAction>> onValid) {
        var server = state.server();
        if (!confirmation.incarnation().equals(server.incarnation())) {
            return conflict(
                    "Confirmation rejected: server '%s' has since rejoined as incarnation %s"
                            .formatted(server.name(), server.incarnation()));
        }
        return confirmation.responding()
                ? conflict(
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
                FencingProof.Kind.OPERATOR,
                "an operator confirmed that the server is powered off",
                at);
    }

    private static Decision<ServerEvent, ServerAction> endQuarantine(Instant at, String reason) {
        return new Accepted<>(List.of(new QuarantineEnded(at, reason)), List.of());
    }

    /**
     * Returns the timers to set when the server's entity (its event-sourced actor) restarts. Each
     * timer runs for its full duration again, so neither a recorded failure nor a quarantine
     * expires early.
     */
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
        return List.copyOf(actions);
    }
}
