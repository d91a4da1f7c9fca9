package dev.belay.cluster;

import dev.belay.decision.Singleton;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterEvent;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.decision.server.ServerEvent;
import dev.belay.decision.server.ServerEventApplier;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import java.util.List;
import java.util.function.BinaryOperator;

/** How one entity's events make its state, for code that runs outside its actor. */
public record EntityRules(Object emptyState, BinaryOperator<Object> eventHandler) {
    /** The prefixes of the persistence IDs of Belay's entities, as opposed to Pekko's own. */
    public static final List<String> ID_PREFIXES = List.of("vm|", "server|", "cluster|");

    public static EntityRules of(String persistenceId) {
        if (persistenceId.startsWith("vm|")) {
            return new EntityRules(
                    VmEventHandler.INITIAL_STATE,
                    (state, event) -> VmEventHandler.apply((VmState) state, (VmEvent) event));
        }
        if (persistenceId.startsWith("server|")) {
            return new EntityRules(
                    ServerEventApplier.INITIAL_STATE,
                    (state, event) ->
                            ServerEventApplier.apply((ServerState) state, (ServerEvent) event));
        }
        if (persistenceId.equals("cluster|cluster")) {
            return new EntityRules(
                    ClusterState.INITIAL,
                    (state, event) ->
                            ClusterStateMachine.apply((ClusterState) state, (ClusterEvent) event));
        }
        return Singletons.ALL.stream()
                .filter(singleton -> singleton.persistenceId().equals(persistenceId))
                .findFirst()
                .map(EntityRules::of)
                .orElseThrow(() -> new IllegalArgumentException("Unknown entity " + persistenceId));
    }

    @SuppressWarnings("unchecked") // Each state is the empty one, or a result of the handler.
    private static <E, S> EntityRules of(Singleton<?, E, S> singleton) {
        return new EntityRules(
                singleton.emptyState(),
                (state, event) ->
                        singleton
                                .eventHandler()
                                .apply((S) state, singleton.eventType().cast(event)));
    }

    public Object apply(Object state, Object event) {
        return event instanceof AuditRecord ? state : eventHandler.apply(state, event);
    }
}
