package dev.belay.explore;

import dev.belay.decision.server.ServerAction;
import dev.belay.decision.server.ServerState;
import dev.belay.explore.Message.Pid;
import dev.belay.model.Incarnation;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/** An instance of a VM's or a server's entity on a node. Two of one may live at once. */
final class Entity {
    /**
     * @param key what was asked for: repeats of it do not set a timer back
     * @param due on the clock of the entity's node
     */
    record Timer(Object key, Object input, int due) {}

    final Pid pid;
    final int node;
    Object state;
    int seq;
    final List<Timer> timers;
    Incarnation agentCalledFor = Incarnation.NONE;

    /** The server that it decides about answered, and it doubts that server all the same. */
    boolean isDeaf;

    Entity(Pid pid, int node, Object state, int seq) {
        this.pid = pid;
        this.node = node;
        this.state = state;
        this.seq = seq;
        timers = new ArrayList<>();
    }

    Entity copy() {
        var copy = new Entity(pid, node, state, seq);
        copy.timers.addAll(timers);
        copy.agentCalledFor = agentCalledFor;
        copy.isDeaf = isDeaf;
        return copy;
    }

    void timer(Object key, Object input, int due) {
        for (var timer : timers) {
            if (timer.key().equals(key)) {
                return;
            }
        }
        timers.add(new Timer(key, input, due));
    }

    /** Their numbers make no difference, but which of them is the present one does. */
    private int whichDoubt(ServerAction.AwaitLease lease) {
        if (lease.doubt() == ServerAction.AwaitLease.FENCED) {
            return 0;
        }
        return state instanceof ServerState.Doubted now && now.number() == lease.doubt() ? 1 : -1;
    }

    /**
     * @param behind how many events it does not know of
     */
    List<Object> key(int clock, int behind) {
        Set<Timer> left = new HashSet<>();
        for (var timer : timers) {
            int due = Math.max(0, timer.due() - clock);
            left.add(
                    timer.key() instanceof ServerAction.AwaitLease lease
                            ? new Timer("lease", whichDoubt(lease), due)
                            : new Timer(timer.key(), timer.input(), due));
        }
        var known =
                state instanceof dev.belay.decision.vm.state.VmState vm
                        ? Keys.of(vm)
                        : Keys.of((dev.belay.decision.server.ServerState) state);
        return List.of(pid, node, behind, Objects.requireNonNull(known), left, agentCalledFor);
    }
}
