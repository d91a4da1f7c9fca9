package dev.belay.cluster;

import static java.util.stream.Collectors.toSet;

import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.ReplicaId;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.setup.Setup;

/**
 * Lets the split brain resolver check whether one side of a partition hosts VMs. By default, Pekko
 * shuts down every node on the minority side, which would disrupt those VMs in two ways. First, a
 * server's lease would expire while its node restarts. Second, a lockstep VM can continue without
 * quorum only while the nodes on both of its servers are running (safety rule 14).
 */
public final class PartitionWorkload extends Setup {
    private final NodeDirectory nodeDirectory;
    private final ClusterModel model;
    private final BooleanSupplier hasQuorum;

    public PartitionWorkload(
            NodeDirectory nodeDirectory, ClusterModel model, BooleanSupplier hasQuorum) {
        this.nodeDirectory = nodeDirectory;
        this.model = model;
        this.hasQuorum = hasQuorum;
    }

    /** Returns whether this node's journal has a quorum. */
    public boolean hasQuorum() {
        return hasQuorum.getAsBoolean();
    }

    boolean hasVmsOn(Set<Address> side) {
        var servers =
                side.stream()
                        .flatMap(member -> member.getHost().stream())
                        .flatMap(host -> nodeDirectory.nodeAt(host).stream())
                        .map(NodeDirectory.Node::name)
                        .collect(toSet());
        return model.activeVms().values().stream()
                .flatMap(PartitionWorkload::replicaIds)
                .anyMatch(replicaId -> servers.contains(replicaId.server()));
    }

    private static Stream<ReplicaId> replicaIds(VmState vm) {
        return ReplicaIds.all(vm).stream();
    }
}
