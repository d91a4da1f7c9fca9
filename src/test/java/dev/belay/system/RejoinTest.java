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

/** After a cut, a node's process starts anew to join again if it must, and only then. */
@Tag("join")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RejoinTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("rejoin");

    private static final int ALL_LINES = 100_000;

    private static Lab lab;
    private static Cluster cluster;

    /** The VM runs on bravo, so bravo waits when it is cut off, and alpha does not. */
    @BeforeAll
    static void createVm() {
        lab = LAB.lab();
        cluster = new Cluster(lab);
        cluster.tell("alpha", "/maintenance");
        cluster.awaitEmpty("alpha");
        lab.vm(TestVm.of("web").withoutGuest());
        cluster.awaitRunning("web");
        cluster.tell("alpha", "/activate");
    }

    /** TCP brings the heartbeats back only after Pekko would have taken the server out. */
    @Test
    @Order(1)
    void aServerThatWasAwayForTwoSecondsKeepsItsProcess() {
        long process = cluster.process("bravo");

        lab.flap("bravo", Duration.ofSeconds(2), Duration.ofSeconds(2));

        for (var node : List.of("alpha", "witness")) {
            awaitLogged(node, "Marking node as REACHABLE", lab.clusterAddress("bravo"));
        }
        lab.awaitReady(Cluster.PATIENCE);
        assertThat(cluster.process("bravo")).isEqualTo(process);
    }

    @Test
    @Order(2)
    void aWitnessThatJoinedThroughANodeThatWasTakenOutJoinsAnew() {
        lab.kill("witness");
        awaitTakenOut("witness", "alpha");
        awaitTakenOut("witness", "bravo");
        lab.cut("alpha", Lab.Direction.BOTH);
        awaitTakenOut("bravo", "alpha");
        lab.start("witness");
        lab.awaitReady("witness", Cluster.PATIENCE);
        long stranger = cluster.process("witness");

        lab.heal("alpha");

        awaitLogged("witness", "a cluster without this node", "rejoin");
        await("the witness starts anew")
                .atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.process("witness") != stranger);
        lab.awaitReady(Cluster.PATIENCE);
        var server = cluster.server("web");
        cluster.forecast(server, "web", "BOOTS");
        lab.kill(server);
        await("the next failure is covered")
                .atMost(Cluster.PATIENCE)
                .until(() -> lab.serversRunning("web").contains(cluster.other(server)));
    }

    private static void awaitTakenOut(String node, String by) {
        awaitLogged(by, "UID is now quarantined", lab.clusterAddress(node));
    }

    /** Waits for a line with all these words, as only the log shows Pekko's list of members. */
    private static void awaitLogged(String by, String... words) {
        await("%s logs %s".formatted(by, List.of(words)))
                .atMost(Cluster.PATIENCE)
                .until(() ->
                        lab.lastLogLines(by, ALL_LINES).stream()
                                .anyMatch(line -> Stream.of(words).allMatch(line::contains)));
    }
}
