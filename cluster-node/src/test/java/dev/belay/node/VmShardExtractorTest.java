package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.ClusterModel;
import dev.belay.cluster.DisarmCountdown;
import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class VmShardExtractorTest {
    private static final int VM_COUNT = 5000;

    private static Node node(String name, Role role, boolean voter) {
        return new Node(new ServerName(name), role, "10.0.0.1", 7355, voter, "");
    }

    private static long shardCountWithThirdNode(Node thirdNode) {
        return shardCountWithThirdNode(thirdNode, false);
    }

    private static long shardCountWithThirdNode(Node thirdNode, boolean hasDynamicMembership) {
        var nodeDirectory =
                new NodeDirectory(
                        new ServerName("alpha"),
                        List.of(
                                node("alpha", Role.SERVER, true),
                                node("beta", Role.SERVER, true),
                                thirdNode));
        var extractor =
                new VmShardExtractor(
                        nodeDirectory,
                        new ClusterModel(new DeferredJournalFeed(), new DisarmCountdown()),
                        hasDynamicMembership);
        return IntStream.range(0, VM_COUNT)
                .mapToObj(i -> extractor.shardId("vm-" + i))
                .collect(Collectors.toSet())
                .size();
    }

    @Test
    void usesFixedShardCountWhenStaticClusterHasWitness() {
        assertThat(shardCountWithThirdNode(node("witness", Role.WITNESS, true))).isEqualTo(10);
    }

    /**
     * Without a witness, the sharded entities that supervise VMs run on servers. Each entity needs
     * its own shard, so that it can be kept off the server that runs its VM (safety rule 25).
     */
    @Test
    void usesOneShardPerVmWhenClusterHasNoWitness() {
        assertThat(shardCountWithThirdNode(node("gamma", Role.SERVER, true))).isEqualTo(VM_COUNT);
    }

    /**
     * A witness could join later and a VM's shard must never change, so the choice of shard ignores
     * witnesses.
     */
    @Test
    void usesOneShardPerVmWhenMembershipIsDynamic() {
        assertThat(shardCountWithThirdNode(node("witness", Role.WITNESS, true), true))
                .isEqualTo(VM_COUNT);
        assertThat(shardCountWithThirdNode(node("gamma", Role.SERVER, true), true))
                .isEqualTo(VM_COUNT);
    }
}
