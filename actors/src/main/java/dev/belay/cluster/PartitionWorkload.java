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
 * Lets the split brain resolver check whether one side of a partition hosts VMs. By default Pekko
 * terminates the node processes on a minority side, which would disrupt those VMs in two ways. A
 * server's lease (its permission to run VMs) would expire during the restart of its node process.
 * Also, a VM that runs on two servers in lockstep can continue without quorum only while both node
 * processes are alive (safety.md 14).
 */
public final class PartitionWorkload extends Setup {
    private final NodeDirectory nodeDirectory;
    private final ClusterModel model;
    private final BooleanSupplier hasQuorum;

    /**
     * Creates the setup object.
     *
     * @param hasQuorum reports whether this node's journal has a quorum
     */
    public PartitionWorkload(
            NodeDirectory nodeDirectory, ClusterModel model, BooleanSupplier hasQuorum) {
        this.nodeDirectory = nodeDirectory;
        this.model = model;
        this.hasQuorum = hasQuorum;
    }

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
        return Stream.concat(ReplicaIds.current(vm).stream(), ReplicaIds.secondary(vm).stream());
    }
}
