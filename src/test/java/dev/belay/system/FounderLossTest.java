package dev.belay.system;

import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * After all nodes restart, one node (the founder) forms the cluster. This test crashes the founder
 * before the other nodes have joined.
 */
@Tag("join")
class FounderLossTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("founder");

    @Test
    void remainingNodesFormNewClusterWhenFounderCrashes() throws IOException {
        var lab = LAB.lab();
        lab.nodes().forEach(lab::crashWithoutRestart);
        // Block only the cluster messaging port. Raft keeps working, but no node can join the
        // founder.
        runNftOnAllNodes(
                "add table inet founder; add chain inet founder c { type filter hook input priority 0; }; add rule inet founder c tcp dport 7355 drop");
        lab.nodes().forEach(lab::start);
        var founder =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(FounderLossTest::findFounder, Optional::isPresent)
                        .orElseThrow();

        lab.crashWithoutRestart(founder);
        runNftOnAllNodes("delete table inet founder");

        for (var node : lab.nodes()) {
            if (!node.equals(founder)) {
                lab.awaitReady(node, ClusterDriver.TIMEOUT);
            }
        }
        lab.createVm(TestVm.of("web"));
        new ClusterDriver(lab).assertSingleQemu("web");
    }

    /**
     * Returns the only node that has joined the new cluster. "Generation 2" means the second
     * cluster to be formed.
     */
    private static Optional<String> findFounder() {
        return LAB.lab().nodes().stream()
                .filter(node ->
                        LAB.lab().lastLogLines(node, 10_000).stream()
                                .anyMatch(
                                        line -> line.contains("joined the cluster, generation 2")))
                .findFirst();
    }

    private static void runNftOnAllNodes(String rules) throws IOException {
        for (var node : LAB.lab().nodes()) {
            Script.run("ip", "netns", "exec", LAB.lab().namespace(node), "nft", rules);
        }
    }
}
