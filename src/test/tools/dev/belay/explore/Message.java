package dev.belay.explore;

import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.server.IncarnationInput;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.server.ServerState;
import dev.belay.model.Incarnation;
import java.util.List;

/**
 * A message in flight on the model checker's simulated network. Servers and VMs are identified by
 * their index in {@link WorldConfig}. {@link ToVm} and {@link ToServer} go to the entity
 * (event-sourced actor) of a VM or server. {@link ToNode} goes to the process on the server itself.
 */
sealed interface Message {
    record ToVm(int vm, VmInput input) implements Message {}

    record ToServer(int server, ServerInput input) implements Message {}

    record ToNode(int server, IncarnationInput input) implements Message {}

    record CommandToNode(int server, VmAction.ReplicaCommand command) implements Message {}

    /** Notifies a server that its request to join was accepted. */
    record Admission(int server, ServerState.Server admitted) implements Message {}

    /**
     * The journal's reply to a lease request.
     *
     * @param requestedAt the time of the request on the server's clock
     */
    record LeaseReply(int server, Incarnation incarnation, boolean granted, int requestedAt)
            implements Message {}

    /** A journal append that may be committed even though its writer has timed out. */
    record LateAppend(EntityId entityId, int expectedSequenceNr, List<Object> events)
            implements Message {}

    record EntityId(boolean isVm, int index) {}

    /** A message with its ID and the index of the sending node. */
    record Envelope(int id, int from, Message message) {}
}
