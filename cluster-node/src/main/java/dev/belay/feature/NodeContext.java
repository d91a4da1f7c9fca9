package dev.belay.feature;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.Lifeline;
import dev.belay.cluster.NodeVersions;
import dev.belay.config.NodeSettings;
import dev.belay.http.ApiContext;
import dev.belay.http.Endpoint;
import dev.belay.http.Limits;
import dev.belay.http.Tasks;
import dev.belay.persistence.raft.RaftJournal;
import dev.belay.replica.ServerLook;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.apache.pekko.actor.typed.ActorSystem;

/**
 * The running node, as features see it. Handlers get only an {@link ApiContext}.
 *
 * @param isCaughtUp whether this node has read all that had happened when its process started
 * @param hypervisor empty on a witness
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
        BooleanSupplier isCaughtUp,
        Lifeline lifeline,
        Optional<ServerLook> hypervisor,
        Notices notices,
        Tasks tasks) {
    public ApiContext api(Endpoint endpoint) {
        return new ApiContext(reader, entities, servers, Limits.DEFAULT, endpoint, tasks);
    }
}
