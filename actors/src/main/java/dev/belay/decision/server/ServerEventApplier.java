package dev.belay.decision.server;

import dev.belay.decision.Evidence;
import dev.belay.decision.FencingProof;
import dev.belay.decision.server.ServerEvent.ComponentsChanged;
import dev.belay.decision.server.ServerEvent.FailureCounted;
import dev.belay.decision.server.ServerEvent.FailureForgotten;
import dev.belay.decision.server.ServerEvent.FenceAgentFailed;
import dev.belay.decision.server.ServerEvent.FencingBegan;
import dev.belay.decision.server.ServerEvent.FencingProofVoided;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FencingSuspended;
import dev.belay.decision.server.ServerEvent.FencingSuspensionEnded;
import dev.belay.decision.server.ServerEvent.LeaseTermsReported;
import dev.belay.decision.server.ServerEvent.MaintenanceBegan;
import dev.belay.decision.server.ServerEvent.MaintenanceEnded;
import dev.belay.decision.server.ServerEvent.MemoryChanged;
import dev.belay.decision.server.ServerEvent.MemoryReleased;
import dev.belay.decision.server.ServerEvent.MemoryReserved;
import dev.belay.decision.server.ServerEvent.QemuReported;
import dev.belay.decision.server.ServerEvent.QuarantineBegan;
import dev.belay.decision.server.ServerEvent.QuarantineEnded;
import dev.belay.decision.server.ServerEvent.ServerAdmitted;
import dev.belay.decision.server.ServerEvent.ServerSuspected;
import dev.belay.decision.server.ServerEvent.SuspicionCleared;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.server.ServerState.Registered;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerState.Suspect;
import dev.belay.decision.server.ServerState.Unknown;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/**
 * Applies events to a {@link ServerState}, in the same way for new events and during replay. A
 * server goes from {@code Fencing} to {@code Fenced} once there is proof that it runs no VMs.
 */
public final class ServerEventApplier {
    public static final ServerState INITIAL_STATE = new Unknown();

    private ServerEventApplier() {}

    /**
     * Applies an event, which was validated before it was stored.
     *
     * @throws IllegalStateException if the event does not match the state, which means that the
     *     stored history is corrupt
     */
    public static ServerState apply(ServerState state, ServerEvent event) {
        return switch (event) {
            case ServerAdmitted admitted ->
                    new Live(
                            admitted.server(),
                            Map.of(),
                            state instanceof Registered registered
                                    ? registered.failures()
                                    : FailureHistory.NONE,
                            Optional.empty(),
                            state instanceof Registered registered
                                    ? registered.maintenance()
                                    : Optional.empty(),
                            Optional.empty(),
                            List.of());
            case MemoryChanged(_, var memoryMiB) ->
                    updateLive(
                            state,
                            event,
                            live -> live.withServer(live.server().withMemory(memoryMiB)));
            case LeaseTermsReported(_, var terms) ->
                    updateLive(
                            state,
                            event,
                            live -> live.withServer(live.server().withLeaseTerms(terms)));
            case QemuReported(_, var qemu) -> updateLive(state, event, live -> live.withQemu(qemu));
            case ComponentsChanged(_, var components) ->
                    updateLive(state, event, live -> live.withComponents(components));
            case ServerEvent.MissingPrerequisitesChanged(_, _, var startReports) ->
                    updateLive(state, event, live -> live.withStartReports(startReports));
            case MemoryReserved(_, var vm, var epoch, var memoryMiB) ->
                    updateLive(
                            state,
                            event,
                            live -> {
                                var reservations = new HashMap<>(live.reservations());
                                reservations.put(vm, new Reservation(epoch, memoryMiB));
                                return live.withReservations(reservations);
                            });
            case MemoryReleased(_, var vm) ->
                    updateLive(
                            state,
                            event,
                            live -> {
                                var reservations = new HashMap<>(live.reservations());
                                reservations.remove(vm);
                                return live.withReservations(reservations);
                            });
            case ServerSuspected(_, _, _, var suspicionId, var evidence) ->
                    new Suspect(expectState(Live.class, state, event), suspicionId, evidence);
            case SuspicionCleared _ -> expectState(Suspect.class, state, event).live();
            case FencingBegan fenced -> {
                var live =
                        ServerState.asLive(state)
                                .orElseThrow(() -> corruptHistoryError(state, event));
                yield new Fencing(
                        live.server(),
                        ServerReservations.vmsWithReservations(live),
                        fenced.evidence(),
                        Optional.empty(),
                        live.failures(),
                        live.maintenance());
            }
            case FenceAgentFailed(_, var detail) ->
                    expectState(Fencing.class, state, event).withAgentFailure(detail);
            case FencingProved(_, _, var proof) ->
                    switch (state) {
                        case Fencing fencing -> toFenced(fencing, proof);
                        // The server is already fenced, but stronger evidence replaces the earlier
                        // proof.
                        case Fenced fenced -> toFenced(fenced, proof);
                        case Live _, Suspect _, Unknown _ ->
                                throw corruptHistoryError(state, event);
                    };
            case FencingProofVoided(var at, _, var reason) -> {
                var fenced = expectState(Fenced.class, state, event);
                yield new Fencing(
                        fenced.server(),
                        List.of(),
                        List.of(new Evidence(at, fenced.server().name().value(), reason)),
                        Optional.of(reason),
                        fenced.failures(),
                        fenced.maintenance());
            }
            case FailureCounted(_, var failureId) -> {
                var registered = expectState(Registered.class, state, event);
                yield registered.withFailures(registered.failures().withFailure(failureId));
            }
            case FailureForgotten(_, var failureId) -> {
                var registered = expectState(Registered.class, state, event);
                yield registered.withFailures(registered.failures().withoutFailure(failureId));
            }
            case QuarantineBegan _ -> {
                var registered = expectState(Registered.class, state, event);
                yield registered.withFailures(registered.failures().withQuarantine());
            }
            case QuarantineEnded _ -> {
                var registered = expectState(Registered.class, state, event);
                yield registered.withFailures(
                        registered.failures().withoutRecentFailuresOrQuarantine());
            }
            case FencingSuspended(_, var unreachableServers, var totalServers) ->
                    expectState(Live.class, state, event)
                            .withFencingSuspension(
                                    Optional.of(
                                            new ServerState.FencingSuspension(
                                                    unreachableServers, totalServers)));
            case FencingSuspensionEnded _ ->
                    expectState(Live.class, state, event).withFencingSuspension(Optional.empty());
            case MaintenanceBegan(var at, var restartVms) ->
                    expectState(Registered.class, state, event)
                            .withMaintenance(Optional.of(new Maintenance(at, restartVms)));
            case MaintenanceEnded _ ->
                    expectState(Registered.class, state, event).withMaintenance(Optional.empty());
        };
    }

    /** Updates the {@code Live} state, which may be wrapped in {@code Suspect}. */
    private static ServerState updateLive(
            ServerState state, ServerEvent event, UnaryOperator<Live> change) {
        return state instanceof Suspect suspect
                ? suspect.withLive(change.apply(suspect.live()))
                : change.apply(expectState(Live.class, state, event));
    }

    private static Fenced toFenced(Registered registered, FencingProof proof) {
        return new Fenced(
                registered.server(), proof, registered.failures(), registered.maintenance());
    }

    private static <S extends ServerState> S expectState(
            Class<S> expected, ServerState state, ServerEvent event) {
        if (!expected.isInstance(state)) {
            throw corruptHistoryError(state, event);
        }
        return expected.cast(state);
    }

    private static IllegalStateException corruptHistoryError(ServerState state, ServerEvent event) {
        return new IllegalStateException(
                "Stored event " + event + " cannot be applied to state " + state);
    }
}
