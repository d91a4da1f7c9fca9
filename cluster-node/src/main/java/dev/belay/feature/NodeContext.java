package dev.belay.feature;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.liveness.LivenessPort;
import dev.belay.cluster.version.NodeVersions;
import dev.belay.config.NodeSettings;
import dev.belay.http.ApiContext;
import dev.belay.http.ApiLimits;
import dev.belay.http.Endpoint;
import dev.belay.http.TaskRegistry;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.replica.ServerInspector;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorSystem;

/**
 * The services that a running node provides to features. HTTP handlers get only an {@link
 * ApiContext}.
 *
 * @param isStartupReplayDone whether this node has read all events that were committed before the
 *     node started
 * @param isCatchingUp like the opposite, but false if only a missing quorum holds the node back
 * @param inspector empty on a witness
 */
public record NodeContext(
        NodeSettings settings,
        ActorSystem<?> system,
        ClusterReader reader,
        EntityRequests entities,
        ServerQueries servers,
        ClusterModel model,
        RaftJournal journal,
        NodeVersions versions,
        BooleanSupplier isStartupReplayDone,
        BooleanSupplier isCatchingUp,
        LivenessPort livenessPort,
        Beacons beacons,
        Optional<ServerInspector> inspector,
        StatusSources statusSources,
        TaskRegistry tasks) {
    public ApiContext apiContext(Endpoint endpoint) {
        return new ApiContext(reader, entities, servers, ApiLimits.DEFAULT, endpoint, tasks);
    }
}
