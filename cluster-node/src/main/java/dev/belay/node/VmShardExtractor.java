package dev.belay.node;

import dev.belay.cluster.CoordinatorAllocationStrategy.EntityInfo;
import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.vm.VmEntity;
import java.util.List;
import java.util.stream.Stream;
import org.apache.pekko.cluster.sharding.typed.ShardingEnvelope;
import org.apache.pekko.cluster.sharding.typed.ShardingMessageExtractor;

/**
 * Which VMs are decided about at the same place. A witness decides about all, so a few groups will
 * do, and they are elsewhere at once however many VMs there are. Where every voter runs VMs each VM
 * is a group of its own: its server must not decide about it (safety.md 25).
 *
 * <p>A VM's group must never change, or two would decide about it. Where the configuration names
 * the voters they never do. Where voters come and go, each VM always is a group of its own.
 */
final class VmShardExtractor
        extends ShardingMessageExtractor<ShardingEnvelope<VmEntity.Message>, VmEntity.Message> {
    /** More than there are voters: while there is no witness each of them has some. */
    private static final int SHARD_COUNT = 10;

    private final ClusterModel model;
    private final boolean hasStaticWitness;

    /**
     * @param hasDynamicMembership whether voters come and go
     */
    VmShardExtractor(NodeDirectory nodeDirectory, ClusterModel model, boolean hasDynamicMembership) {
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
                ? Integer.toString(Math.floorMod(entityId.hashCode(), SHARD_COUNT))
                : entityId;
    }

    @Override
    public VmEntity.Message unwrapMessage(ShardingEnvelope<VmEntity.Message> envelope) {
        return envelope.message();
    }

    EntityInfo shardInfo(String shardId) {
        return hasStaticWitness
                ? new EntityInfo(
                        List.of(),
                        model.activeVms().values().stream()
                                .filter(vm -> shardId(vm.vm().spec().name().value()).equals(shardId))
                                .noneMatch(this::isInBriefTransition))
                : singleVmInfo(model.vm(new VmName(shardId)));
    }

    /** In a moment it is over. What may take for ever does not keep a whole group. */
    private boolean isInBriefTransition(VmState state) {
        return switch (state) {
            case VmState.Placing _, VmState.Starting _, VmState.GoingSolo _ -> true;
            case VmState.FailingOver failingOver ->
                    model.server(failingOver.lostReplica().server()).filter(VmShardExtractor::isAwaitingFencing).isPresent();
            default -> false;
        };
    }

    private static boolean isAwaitingFencing(ServerState server) {
        return server instanceof ServerState.Suspect || server instanceof ServerState.Fencing;
    }

    private static EntityInfo singleVmInfo(VmState state) {
        boolean isSettled =
                state instanceof VmState.Absent
                        || state instanceof VmState.Stopped
                        || (state instanceof VmState.Running running
                                && running.vm().failover().isEmpty())
                        || (state instanceof VmState.Lockstep pair
                                && pair.vm().failover().isEmpty());
        return new EntityInfo(
                Stream.concat(RunRights.current(state).stream(), RunRights.secondary(state).stream())
                        .map(RunRight::server)
                        .toList(),
                isSettled);
    }
}
