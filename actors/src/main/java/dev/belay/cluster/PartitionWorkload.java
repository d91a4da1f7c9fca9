package dev.belay.cluster;

import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.RunRight;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.actor.Address;
import org.apache.pekko.actor.setup.Setup;

/**
 * VMs on the servers of one side of a partition. Where that side has no majority Pekko would end
 * its nodes; but a node's process takes as long to start anew as a lease lasts, and halves in
 * lockstep live by each other's word without a quorum (safety.md 14), which the processes give.
 */
public final class PartitionWorkload extends Setup {
    private final NodeDirectory directory;
    private final ClusterModel model;
    private final BooleanSupplier hasQuorum;

    /**
     * @param hasQuorum whether the journal has one for this node
     */
    public PartitionWorkload(NodeDirectory directory, ClusterModel model, BooleanSupplier hasQuorum) {
        this.directory = directory;
        this.model = model;
        this.hasQuorum = hasQuorum;
    }

    boolean hasQuorum() {
        return hasQuorum.getAsBoolean();
    }

    /**
     * @param side the members of one side
     */
    boolean hasVmsOn(Set<Address> side) {
        var servers =
                side.stream()
                        .flatMap(member -> member.getHost().stream())
                        .flatMap(host -> directory.nodeAt(host).stream())
                        .map(NodeDirectory.Node::name)
                        .collect(Collectors.toSet());
        return model.activeVms().values().stream()
                .flatMap(PartitionWorkload::runRights)
                .anyMatch(runRight -> servers.contains(runRight.server()));
    }

    private static Stream<RunRight> runRights(VmState vm) {
        return Stream.concat(RunRights.current(vm).stream(), RunRights.secondary(vm).stream());
    }
}
