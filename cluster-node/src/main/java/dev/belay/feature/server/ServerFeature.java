package dev.belay.feature.server;

import dev.belay.admin.NodeInfo;
import dev.belay.entity.Reply;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Resource;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.voter.JournalException;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * Wires up the routes that manage servers, list network bridges, rebalance VMs and temporarily
 * disable (disarm) automatic failover.
 */
public final class ServerFeature {
    private ServerFeature() {}

    public static Feature of(NodeContext context) {
        return new Feature(api ->
                resources(api, name -> HandlerGroup.supplyAsync(() -> readmit(context, name))));
    }

    /**
     * Returns the feature's HTTP resources.
     *
     * @param readmitVoter allows a node that lost its copy of the cluster log to start with an
     *     empty log
     */
    public static List<Resource> resources(
            ApiContext api, Function<ServerName, CompletionStage<Reply<NodeInfo>>> readmitVoter) {
        return List.of(
                new ServerResource(api, readmitVoter),
                new DisarmResource(api),
                new RebalanceResource(api),
                new BridgeResource(api));
    }

    private static Reply<NodeInfo> readmit(NodeContext context, ServerName name) {
        try {
            HandlerGroup.await(context.journal().readmit(name.value()));
        } catch (JournalException.Refused refused) {
            return Reply.conflict(String.valueOf(refused.getMessage()));
        }
        return new Reply.Done<>(new NodeLookup(context.reader()).node(name.value()));
    }
}
