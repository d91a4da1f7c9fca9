package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.bench.scale.SimulatedCluster;
import dev.belay.bench.scale.SimulatedVms;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * 10 VMs beside 100, on real nodes with a simulated hypervisor. What is compared is work, not time:
 * other things happen on this machine, too.
 */
@Tag("tools")
class ScaleTest {
    /** The nodes may have to wait for their processor; here nobody waits for them. */
    private static final Map<String, Object> PATIENT =
            Map.of(
                    "belay.journal.election-timeout-min", "3s",
                    "belay.journal.election-timeout-max", "5s",
                    "belay.lease.duration", "20s",
                    "pekko.cluster.failure-detector.acceptable-heartbeat-pause", "8s",
                    "pekko.cluster.split-brain-resolver.stable-after", "8s");

    private static final int RUNNING = 5;
    private static final Duration PATIENCE = Duration.ofMinutes(5);
    private static final Duration REST = Duration.ofSeconds(5);

    @Test
    void aStoppedVmCostsNothingAtRestAndNothingWhenItsDeciderIsLost() {
        try (var cluster = SimulatedCluster.start(PATIENT)) {
            var vms = new SimulatedVms(cluster);
            vms.create(RUNNING, true);
            vms.create(10 - RUNNING, false);
            long ten = workAtRest(cluster);

            vms.create(90, false);
            // Now and then something else is due, an election say.
            await().atMost(PATIENCE)
                    .untilAsserted(() ->
                            assertThat(workAtRest(cluster))
                                    .as("of 10 VMs: %d", ten)
                                    .isLessThan(ten * 3 / 2));

            var running = vms.running();
            assertThat(running).hasSize(RUNNING);
            await().atMost(PATIENCE).until(() -> cluster.decided().equals(running));
            cluster.kill(SimulatedCluster.WITNESS);
            cluster.start(SimulatedCluster.WITNESS);

            cluster.awaitReady();
            // A node that came back takes its share of the deciders over, and each is away for a
            // moment.
            await().atMost(PATIENCE)
                    .untilAsserted(() -> assertThat(cluster.decided()).isEqualTo(running));
        }
    }

    /** What the witness allocates, which decides about all of them. */
    private static long workAtRest(SimulatedCluster cluster) {
        var witness = cluster.node(SimulatedCluster.WITNESS);
        SimulatedCluster.sleep(REST);
        long before = witness.allocated();
        SimulatedCluster.sleep(REST);
        return witness.allocated() - before;
    }
}
