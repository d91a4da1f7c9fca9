package dev.belay.feature.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.NodeInfo;
import dev.belay.decision.cluster.QuorumStatus;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class NodeViewTest {
    @Test
    void reportsBrokenFenceAgentWhileServerIsUp() {
        var node =
                new NodeInfo(
                        new ServerName("alpha"),
                        "server",
                        "10.0.0.11",
                        "",
                        true,
                        true,
                        "up",
                        Optional.empty(),
                        List.of(),
                        Optional.empty(),
                        Optional.empty(),
                        List.of(),
                        Optional.of("fence_ipmilan: Login failed"));

        assertThat(
                        NodeView.of(
                                        node,
                                        List.of(),
                                        Optional.empty(),
                                        Optional.empty(),
                                        QuorumStatus.UNKNOWN)
                                .explanation())
                .contains("fence agent", "fence_ipmilan: Login failed");
    }
}
