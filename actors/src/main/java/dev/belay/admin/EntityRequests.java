package dev.belay.admin;

import dev.belay.decision.Singleton;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.server.ServerInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * Sends requests to entities, wherever in the cluster they run. An entity is the event-sourced
 * actor for a VM, a server or a piece of cluster-wide state. If a returned stage fails, the outcome
 * of the request is unknown.
 */
public interface EntityRequests {
    /**
     * A VM's state as reported by its entity. If the entity does not reply in time, the state comes
     * from this node's copy of the journal.
     *
     * @param upToDate whether the entity replied and the journal has a Raft leader. If false, this
     *     node may be partitioned from the others and the state may be stale
     */
    record VmLookup(VmState state, boolean upToDate) {}

    CompletionStage<VmLookup> lookUp(VmName vm);

    CompletionStage<Reply<VmState>> request(VmName vm, VmInput.Request request, AuditRecord audit);

    CompletionStage<Reply<NodeInfo>> request(
            ServerName server, ServerInput.Request request, AuditRecord audit);

    CompletionStage<Reply<ClusterState>> request(ClusterInput.Request request, AuditRecord audit);

    /**
     * Sends a request to an entity that holds cluster-wide state.
     *
     * @param audit identifies the requester; empty for Belay's internal requests
     */
    <I, S> CompletionStage<Reply<S>> request(
            Singleton<I, ?, S> singleton, I input, Optional<AuditRecord> audit);
}
