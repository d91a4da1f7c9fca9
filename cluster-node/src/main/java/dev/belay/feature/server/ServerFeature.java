package dev.belay.feature.server;

import dev.belay.admin.NodeInfo;
import dev.belay.entity.Reply;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.model.ServerName;
import dev.belay.os.Failures;
import dev.belay.persistence.raft.JournalException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Wires up the routes for servers and for disarming. */
public final class ServerFeature {
    private ServerFeature() {}

    public static Feature of(NodeContext node) {
        return new Feature(api -> resources(api, name -> readmit(node, name)));
    }

    /**
     * @param readmission lets a node that lost its copy of the cluster log start a new one
     */
    public static List<Resource> resources(
            ApiContext api, Function<ServerName, CompletionStage<Reply<NodeInfo>>> readmission) {
        return List.of(
                new ServerResource(api, readmission),
                new DisarmResource(api),
                new SpreadResource(api),
                new BridgeResource(api));
    }

    private static CompletionStage<Reply<NodeInfo>> readmit(NodeContext node, ServerName name) {
        return node.journal()
                .readmit(name.value())
                .<Reply<NodeInfo>>thenApply(
                        _ -> new Reply.Done<>(new NodeLookup(node.reader()).node(name.value())))
                .exceptionallyCompose(thrown ->
                        Failures.unwrap(thrown) instanceof JournalException.Refused refused
                                ? CompletableFuture.completedFuture(
                                        Reply.conflict(String.valueOf(refused.getMessage())))
                                : CompletableFuture.failedFuture(thrown));
    }
}
