package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Checks that a node process restarts after a network partition only if it cannot otherwise rejoin
 * the cluster.
 */
@Tag("join")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RejoinTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("rejoin");

    private static final int MAX_LOG_LINES = 100_000;

    private static Lab lab;
    private static ClusterDriver cluster;

    /**
     * Creates a VM on server bravo. A partitioned node with VMs waits for the partition to heal,
     * whereas a node without VMs, such as alpha, restarts its process.
     */
    @BeforeAll
    static void createVm() {
        lab = LAB.lab();
        cluster = new ClusterDriver(lab);
        cluster.postServerAction("alpha", "/maintenance");
        cluster.awaitEvacuated("alpha");
        lab.createVm(TestVm.of("web").withoutGuest());
        cluster.awaitRunning("web");
        cluster.postServerAction("alpha", "/activate");
    }

    /**
     * TCP's retransmission backoff delays the heartbeats beyond the end of the outage. Pekko must
     * not remove the server because of that delay.
     */
    @Test
    @Order(1)
    void nodeDoesNotRestartAfterTwoSecondOutage() {
        long pid = cluster.nodePid("bravo");

        lab.flapNetwork("bravo", Duration.ofSeconds(2), Duration.ofSeconds(2));

        for (var node : List.of("alpha", "witness")) {
            awaitLogged(node, "Marking node as REACHABLE", lab.clusterAddress("bravo"));
        }
        lab.awaitReady(ClusterDriver.TIMEOUT);
        assertThat(cluster.nodePid("bravo")).isEqualTo(pid);
    }

    /** The failover forecast "BOOTS" means that the VM would restart on another server. */
    @Test
    @Order(2)
    void witnessRestartsAndRejoinsIfItJoinedViaRemovedNode() {
        lab.cutPower("witness");
        awaitRemovalOf("witness", "alpha");
        awaitRemovalOf("witness", "bravo");
        lab.cutNetwork("alpha", Lab.Direction.BOTH);
        awaitRemovalOf("bravo", "alpha");
        lab.start("witness");
        lab.awaitReady("witness", ClusterDriver.TIMEOUT);
        long oldPid = cluster.nodePid("witness");

        lab.healNetwork("alpha");

        awaitLogged("witness", "a cluster without this node", "rejoin");
        await("the witness restarts")
                .atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(() -> cluster.nodePid("witness") != oldPid);
        lab.awaitReady(ClusterDriver.TIMEOUT);
        var server = cluster.serverOf("web");
        cluster.awaitFailoverForecast(server, "web", "BOOTS");
        lab.cutPower(server);
        await("the VM fails over")
                .atMost(ClusterDriver.TIMEOUT)
                .until(() -> lab.serversRunning("web").contains(cluster.otherServer(server)));
    }

    /** Waits until {@code observer} has removed {@code removedNode} from its Pekko cluster. */
    private static void awaitRemovalOf(String removedNode, String observer) {
        awaitLogged(observer, "UID is now quarantined", lab.clusterAddress(removedNode));
    }

    /**
     * Waits for a log line that contains all fragments. Only the log exposes Pekko's membership.
     */
    private static void awaitLogged(String observer, String... fragments) {
        await("%s logs %s".formatted(observer, List.of(fragments)))
                .atMost(ClusterDriver.TIMEOUT)
                .until(() ->
                        lab.lastLogLines(observer, MAX_LOG_LINES).stream()
                                .anyMatch(line -> Stream.of(fragments).allMatch(line::contains)));
    }
}
