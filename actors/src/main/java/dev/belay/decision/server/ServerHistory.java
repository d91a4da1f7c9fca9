package dev.belay.decision.server;

import dev.belay.decision.Evidence;
import dev.belay.decision.Proof;
import dev.belay.decision.server.ServerEvent.ComponentsChanged;
import dev.belay.decision.server.ServerEvent.DoubtEnded;
import dev.belay.decision.server.ServerEvent.FenceAgentFailed;
import dev.belay.decision.server.ServerEvent.FencingProved;
import dev.belay.decision.server.ServerEvent.FreezeBegan;
import dev.belay.decision.server.ServerEvent.FreezeEnded;
import dev.belay.decision.server.ServerEvent.LossCounted;
import dev.belay.decision.server.ServerEvent.LossForgotten;
import dev.belay.decision.server.ServerEvent.MaintenanceBegan;
import dev.belay.decision.server.ServerEvent.MaintenanceEnded;
import dev.belay.decision.server.ServerEvent.MemoryChanged;
import dev.belay.decision.server.ServerEvent.MemoryReleased;
import dev.belay.decision.server.ServerEvent.MemoryReserved;
import dev.belay.decision.server.ServerEvent.ProofVoided;
import dev.belay.decision.server.ServerEvent.QemuTold;
import dev.belay.decision.server.ServerEvent.QuarantineBegan;
import dev.belay.decision.server.ServerEvent.QuarantineEnded;
import dev.belay.decision.server.ServerEvent.ServerAdmitted;
import dev.belay.decision.server.ServerEvent.ServerDoubted;
import dev.belay.decision.server.ServerEvent.ServerFenced;
import dev.belay.decision.server.ServerEvent.TermsTold;
import dev.belay.decision.server.ServerState.Doubted;
import dev.belay.decision.server.ServerState.Fenced;
import dev.belay.decision.server.ServerState.Fencing;
import dev.belay.decision.server.ServerState.Known;
import dev.belay.decision.server.ServerState.Live;
import dev.belay.decision.server.ServerState.Maintenance;
import dev.belay.decision.server.ServerState.Reservation;
import dev.belay.decision.server.ServerState.Unknown;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** How events make a server's state: live and at replay the same, free of rules. */
public final class ServerHistory {
    public static final ServerState NEW = new Unknown();

    private ServerHistory() {}

    /**
     * Exhaustive over events and free of rules. An event that does not fit means that a stored
     * history is damaged.
     */
    public static ServerState apply(ServerState state, ServerEvent event) {
        return switch (event) {
            case ServerAdmitted admitted ->
                    new Live(
                            admitted.server(),
                            Map.of(),
                            state instanceof Known known ? known.losses() : Losses.NONE,
                            Optional.empty(),
                            state instanceof Known known ? known.maintenance() : Optional.empty(),
                            Optional.empty(),
                            List.of());
            case MemoryChanged(_, var memoryMiB) ->
                    change(state, event, live -> live.with(live.server().withMemory(memoryMiB)));
            case TermsTold(_, var terms) ->
                    change(state, event, live -> live.with(live.server().with(terms)));
            case QemuTold(_, var qemu) -> change(state, event, live -> live.with(qemu));
            case ComponentsChanged(_, var components) ->
                    change(state, event, live -> live.withComponents(components));
            case ServerEvent.LacksChanged(_, var lacks) ->
                    change(state, event, live -> live.withLacks(lacks));
            case MemoryReserved(_, var vm, var epoch, var memoryMiB) ->
                    change(
                            state,
                            event,
                            live -> {
                                var reservations = new HashMap<>(live.reservations());
                                reservations.put(vm, new Reservation(epoch, memoryMiB));
                                return live.with(reservations);
                            });
            case MemoryReleased(_, var vm) ->
                    change(
                            state,
                            event,
                            live -> {
                                var reservations = new HashMap<>(live.reservations());
                                reservations.remove(vm);
                                return live.with(reservations);
                            });
            case ServerDoubted(_, _, _, var number, var evidence) ->
                    new Doubted(in(Live.class, state, event), number, evidence);
            case DoubtEnded _ -> in(Doubted.class, state, event).live();
            case ServerFenced fenced -> {
                var live = ServerState.live(state).orElseThrow(() -> damaged(state, event));
                yield new Fencing(
                        live.server(),
                        ServerReservations.vms(live),
                        fenced.evidence(),
                        Optional.empty(),
                        live.losses(),
                        live.maintenance());
            }
            case FenceAgentFailed(_, var detail) ->
                    in(Fencing.class, state, event).agentFailed(detail);
            case FencingProved(_, _, var proof) ->
                    switch (state) {
                        case Fencing fencing -> fenced(fencing, proof);
                        // A later, better proof than the one that was enough.
                        case Fenced fenced -> fenced(fenced, proof);
                        case Live _, Doubted _, Unknown _ -> throw damaged(state, event);
                    };
            case ProofVoided(var at, _, var why) -> {
                var fenced = in(Fenced.class, state, event);
                yield new Fencing(
                        fenced.server(),
                        List.of(),
                        List.of(new Evidence(at, fenced.server().name().value(), why)),
                        Optional.of(why),
                        fenced.losses(),
                        fenced.maintenance());
            }
            case LossCounted(_, var number) -> {
                var known = in(Known.class, state, event);
                yield known.with(known.losses().plus(number));
            }
            case LossForgotten(_, var number) -> {
                var known = in(Known.class, state, event);
                yield known.with(known.losses().without(number));
            }
            case QuarantineBegan _ -> {
                var known = in(Known.class, state, event);
                yield known.with(known.losses().inQuarantine());
            }
            case QuarantineEnded _ -> {
                var known = in(Known.class, state, event);
                yield known.with(known.losses().forgiven());
            }
            case FreezeBegan(_, var vanished, var before) ->
                    in(Live.class, state, event)
                            .with(Optional.of(new ServerState.Freeze(vanished, before)));
            case FreezeEnded _ -> in(Live.class, state, event).with(Optional.empty());
            case MaintenanceBegan(var at, var restartVms) ->
                    in(Known.class, state, event)
                            .withMaintenance(Optional.of(new Maintenance(at, restartVms)));
            case MaintenanceEnded _ ->
                    in(Known.class, state, event).withMaintenance(Optional.empty());
        };
    }

    /** Of one that is live, in doubt or not. */
    private static ServerState change(
            ServerState state, ServerEvent event, UnaryOperator<Live> change) {
        return state instanceof Doubted doubted
                ? doubted.with(change.apply(doubted.live()))
                : change.apply(in(Live.class, state, event));
    }

    private static Fenced fenced(Known known, Proof proof) {
        return new Fenced(known.server(), proof, known.losses(), known.maintenance());
    }

    private static <S extends ServerState> S in(
            Class<S> expected, ServerState state, ServerEvent event) {
        if (!expected.isInstance(state)) {
            throw damaged(state, event);
        }
        return expected.cast(state);
    }

    private static IllegalStateException damaged(ServerState state, ServerEvent event) {
        return new IllegalStateException(
                "Stored event " + event + " cannot be applied to state " + state);
    }
}
