package dev.belay.explore;

import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerState;
import dev.belay.explore.Message.EntityId;
import dev.belay.model.Incarnation;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/**
 * A simulated instance of an entity, which is the event-sourced actor of a VM or a server. After a
 * fault, two instances of the same entity can run on different nodes.
 */
final class EntityInstance {
    /**
     * A pending timer.
     *
     * @param key identifies the timer. Starting a timer with the same key again has no effect.
     * @param dueTick when the timer fires, by the clock of the entity's node
     */
    record Timer(Object key, Object input, int dueTick) {}

    final EntityId entityId;
    final int node;
    Object state;
    int sequenceNr;
    final List<Timer> timers;

    /** The server incarnation for which this instance last called the fence agent. */
    Incarnation fenceAgentCalledFor = Incarnation.NONE;

    /** Whether this instance still suspects its server after receiving a response from it. */
    boolean hasIgnoredResponse;

    EntityInstance(EntityId entityId, int node, Object state, int sequenceNr) {
        this.entityId = entityId;
        this.node = node;
        this.state = state;
        this.sequenceNr = sequenceNr;
        timers = new ArrayList<>();
    }

    EntityInstance copy() {
        var copy = new EntityInstance(entityId, node, state, sequenceNr);
        copy.timers.addAll(timers);
        copy.fenceAgentCalledFor = fenceAgentCalledFor;
        copy.hasIgnoredResponse = hasIgnoredResponse;
        return copy;
    }

    void startTimer(Object key, Object input, int dueTick) {
        for (var timer : timers) {
            if (timer.key().equals(key)) {
                return;
            }
        }
        timers.add(new Timer(key, input, dueTick));
    }

    /**
     * Normalizes a timer's suspicion ID, so that equivalent states compare equal. A server gets a
     * new suspicion ID each time it stops responding.
     *
     * @return 1 for the current ID, -1 for an earlier ID, or 0 if the server is already fenced
     */
    private int normalizedSuspicionId(ServerAction.AwaitLeaseExpiry leaseWait) {
        if (leaseWait.suspicionId() == ServerAction.AwaitLeaseExpiry.NO_SUSPICION_ID) {
            return 0;
        }
        return state instanceof ServerState.Suspect suspect
                        && suspect.suspicionId() == leaseWait.suspicionId()
                ? 1
                : -1;
    }

    /**
     * Returns a key that is equal for equivalent instances, so that the search can skip states that
     * it has already visited.
     */
    List<Object> stateKey(int currentTick, int unappliedEventCount) {
        Set<Timer> relativeTimers = new HashSet<>();
        for (var timer : timers) {
            int remainingTicks = Math.max(0, timer.dueTick() - currentTick);
            relativeTimers.add(
                    timer.key() instanceof ServerAction.AwaitLeaseExpiry leaseWait
                            ? new Timer("lease", normalizedSuspicionId(leaseWait), remainingTicks)
                            : new Timer(timer.key(), timer.input(), remainingTicks));
        }
        var normalizedState =
                state instanceof dev.belay.decision.vm.state.VmState vm
                        ? EntityStateKeys.of(vm)
                        : EntityStateKeys.of((dev.belay.decision.server.ServerState) state);
        return List.of(
                entityId,
                node,
                unappliedEventCount,
                Objects.requireNonNull(normalizedState),
                relativeTimers,
                fenceAgentCalledFor,
                hasIgnoredResponse);
    }
}
