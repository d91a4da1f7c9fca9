package dev.belay.explore;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Incarnation;
import java.util.List;

/** Something on its way. Servers and VMs by their number in {@link WorldConfig}. */
sealed interface Message {
    record ToVm(int vm, VmInput input) implements Message {}

    record ToServer(int server, ServerInput input) implements Message {}

    record ToNode(int server, IncarnationInput input) implements Message {}

    record CommandToNode(int server, VmAction.ReplicaCommand command) implements Message {}

    record Welcome(int server, ServerState.Server admitted) implements Message {}

    /**
     * The journal's answer to a server that asked for its lease.
     *
     * @param requestedAt when it asked, on its own clock
     */
    record LeaseReply(int server, Incarnation incarnation, boolean granted, int requestedAt)
            implements Message {}

    /** An append that its writer has given up, and that may still be stored. */
    record LateAppend(EntityId entityId, int expectedSeq, List<Object> events) implements Message {}

    /** A persistence id. */
    record EntityId(boolean isVm, int index) {}

    /**
     * @param from the node that sent it
     */
    record Envelope(int id, int from, Message message) {}
}
