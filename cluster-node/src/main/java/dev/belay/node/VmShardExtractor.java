package dev.belay.node;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.CoordinatorAllocationStrategy.EntityInfo;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import dev.belay.model.VmName;
import dev.belay.vm.VmEntity;
import java.util.List;
import java.util.stream.Stream;
import org.apache.pekko.cluster.sharding.typed.ShardingEnvelope;
import org.apache.pekko.cluster.sharding.typed.ShardingMessageExtractor;

/**
 * Maps VM entities to shards. An entity is the actor that makes the decisions for one VM.
 *
 * <p>An entity should run on a different node than its VM (safety rule 25). Pekko places whole
 * shards, so by default each entity has its own shard. If the cluster has a witness and a static
 * node list, the entities share a few shards instead. The witness runs no VMs and can host all
 * entities, and a few shards relocate faster than many.
 *
 * <p>A VM's shard must never change, or the VM could have two entities. That is why sharing
 * requires a static node list: adding or removing a witness at runtime would switch between the two
 * mappings.
 */
final class VmShardExtractor
        extends ShardingMessageExtractor<ShardingEnvelope<VmEntity.Message>, VmEntity.Message> {
    /**
     * Exceeds the number of voters, so that each voter hosts some shards while the witness is down.
     */
    private static final int SHARED_SHARD_COUNT = 10;

    private final ClusterModel model;
    private final boolean hasStaticWitness;

    VmShardExtractor(
            NodeDirectory nodeDirectory, ClusterModel model, boolean hasDynamicMembership) {
        this.model = model;
        this.hasStaticWitness =
                !hasDynamicMembership
                        && nodeDirectory.nodes().stream()
                                .anyMatch(node -> node.voter() && node.role() == Role.WITNESS);
    }

    @Override
    public String entityId(ShardingEnvelope<VmEntity.Message> envelope) {
        return envelope.entityId();
    }

    @Override
    public String shardId(String entityId) {
        return hasStaticWitness
                ? Integer.toString(Math.floorMod(entityId.hashCode(), SHARED_SHARD_COUNT))
                : entityId;
    }

    @Override
    public VmEntity.Message unwrapMessage(ShardingEnvelope<VmEntity.Message> envelope) {
        return envelope.message();
    }

    /**
     * Returns the servers that run the shard's VM (none for a shared shard), and whether the shard
     * may be relocated now.
     */
    EntityInfo shardInfo(String shardId) {
        return hasStaticWitness
                ? new EntityInfo(
                        List.of(),
                        model.activeVms().values().stream()
                                .filter(vm -> shardId(vm.name().value()).equals(shardId))
                                .noneMatch(this::isInBriefTransition))
                : singleVmInfo(model.vm(new VmName(shardId)));
    }

    /**
     * Returns whether the VM is in a short-lived state. Only such states delay the relocation of a
     * shared shard, so that one VM cannot block it indefinitely. In {@code GoingSolo}, a replica is
     * switching to run without its peer.
     */
    private boolean isInBriefTransition(VmState state) {
        return switch (state) {
            case VmState.Placing _, VmState.Starting _, VmState.GoingSolo _ -> true;
            case VmState.FailingOver failingOver ->
                    model.server(failingOver.lostReplica().server())
                            .filter(VmShardExtractor::isAwaitingFencing)
                            .isPresent();
            default -> false;
        };
    }

    private static boolean isAwaitingFencing(ServerState server) {
        return server instanceof ServerState.Suspect || server instanceof ServerState.Fencing;
    }

    private static EntityInfo singleVmInfo(VmState state) {
        boolean isIdle =
                state instanceof VmState.Absent
                        || state instanceof VmState.Stopped
                        || (state instanceof VmState.Running running
                                && running.vm().failover().isEmpty())
                        || (state instanceof VmState.Lockstep pair
                                && pair.vm().failover().isEmpty());
        return new EntityInfo(
                Stream.concat(
                                ReplicaIds.current(state).stream(),
                                ReplicaIds.secondary(state).stream())
                        .map(ReplicaId::server)
                        .toList(),
                isIdle);
    }
}
