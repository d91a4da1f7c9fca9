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

/** An instance of a VM's or a server's entity on a node. Two of one may live at once. */
final class EntityInstance {
    /**
     * @param key what was asked for: repeats of it do not set a timer back
     * @param dueTick on the clock of the entity's node
     */
    record Timer(Object key, Object input, int dueTick) {}

    final EntityId entityId;
    final int node;
    Object state;
    int sequenceNr;
    final List<Timer> timers;
    Incarnation fenceAgentCalledFor = Incarnation.NONE;

    /** The server that it decides about answered, and it doubts that server all the same. */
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

    /** Their numbers make no difference, but which of them is the present one does. */
    private int normalizedSuspicionId(ServerAction.AwaitLeaseExpiry leaseWait) {
        if (leaseWait.suspicionId() == ServerAction.AwaitLeaseExpiry.FENCED) {
            return 0;
        }
        return state instanceof ServerState.Suspect suspect && suspect.suspicionId() == leaseWait.suspicionId() ? 1 : -1;
    }

    /**
     * @param eventsBehind how many events it does not know of
     */
    List<Object> stateKey(int clock, int eventsBehind) {
        Set<Timer> relativeTimers = new HashSet<>();
        for (var timer : timers) {
            int dueTick = Math.max(0, timer.dueTick() - clock);
            relativeTimers.add(
                    timer.key() instanceof ServerAction.AwaitLeaseExpiry leaseWait
                            ? new Timer("lease", normalizedSuspicionId(leaseWait), dueTick)
                            : new Timer(timer.key(), timer.input(), dueTick));
        }
        var normalizedState =
                state instanceof dev.belay.decision.vm.state.VmState vm
                        ? EntityStateKeys.of(vm)
                        : EntityStateKeys.of((dev.belay.decision.server.ServerState) state);
        return List.of(entityId, node, eventsBehind, Objects.requireNonNull(normalizedState), relativeTimers, fenceAgentCalledFor);
    }
}
