package dev.belay.admin;

import dev.belay.decision.Singleton;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.RequestAudited;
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
 * Sends requests to entities, wherever they run. A failed stage means that the outcome is unknown.
 */
public interface EntityRequests {
    /**
     * A VM's state as its entity tells it or, if that does not answer in time, as this node's copy
     * of the journal has it.
     *
     * @param current whether the entity answered and the journal has a leader. Otherwise other
     *     nodes may have decided more since: this one may be cut off from them
     */
    record VmLookup(VmState state, boolean current) {}

    CompletionStage<VmLookup> lookUp(VmName vm);

    CompletionStage<Reply<VmState>> request(VmName vm, VmInput.Request request, RequestAudited audit);

    CompletionStage<Reply<NodeInfo>> request(
            ServerName server, ServerInput.Request request, RequestAudited audit);

    CompletionStage<Reply<ClusterState>> request(ClusterInput.Request request, RequestAudited audit);

    /**
     * @param audit who made the request; empty: Belay itself
     */
    <I, S> CompletionStage<Reply<S>> request(
            Singleton<I, ?, S> singleton, I input, Optional<RequestAudited> audit);
}
