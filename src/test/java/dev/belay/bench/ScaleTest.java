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
 * Checks that stopped VMs cause no background work, by growing a cluster from 10 to 100 simulated
 * VMs. A stopped VM must not have a running supervisor (the actor that coordinates a VM). Work is
 * measured in allocated bytes, because timings depend on other load on the host.
 */
@Tag("tools")
class ScaleTest {
    /** These settings keep a slow node on a busy host from being treated as failed. */
    private static final Map<String, Object> LONG_TIMEOUTS =
            Map.of(
                    "belay.journal.election-timeout-min", "3s",
                    "belay.journal.election-timeout-max", "5s",
                    "belay.lease.duration", "20s",
                    "pekko.cluster.failure-detector.acceptable-heartbeat-pause", "8s",
                    "pekko.cluster.split-brain-resolver.stable-after", "8s");

    private static final int RUNNING_VMS = 5;
    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final Duration IDLE_TIME = Duration.ofSeconds(5);

    @Test
    void stoppedVmsCauseNoBackgroundWorkAndHaveNoSupervisor() {
        try (var cluster = SimulatedCluster.start(LONG_TIMEOUTS)) {
            var vms = new SimulatedVms(cluster);
            vms.create(RUNNING_VMS, true);
            vms.create(10 - RUNNING_VMS, false);
            long allocationWithTenVms = measureIdleAllocation(cluster);

            vms.create(90, false);
            // Retry, because unrelated work such as an election can inflate a sample.
            await().atMost(TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(measureIdleAllocation(cluster))
                                    .as(
                                            "idle allocation with 100 VMs (with 10 VMs: %d bytes)",
                                            allocationWithTenVms)
                                    .isLessThan(allocationWithTenVms * 3 / 2));

            var runningVms = vms.runningVmNames();
            assertThat(runningVms).hasSize(RUNNING_VMS);
            await().atMost(TIMEOUT)
                    .until(() -> cluster.vmsWithRunningSupervisor().equals(runningVms));
            cluster.killNode(SimulatedCluster.WITNESS);
            cluster.startNode(SimulatedCluster.WITNESS);

            cluster.awaitReady();
            // Retry, because supervisors are briefly absent while they are rebalanced to the
            // restarted node.
            await().atMost(TIMEOUT)
                    .untilAsserted(() ->
                            assertThat(cluster.vmsWithRunningSupervisor()).isEqualTo(runningVms));
        }
    }

    /**
     * Returns the bytes that the witness node allocates while the cluster is idle. That node hosts
     * all VM supervisors.
     */
    private static long measureIdleAllocation(SimulatedCluster cluster) {
        var witness = cluster.node(SimulatedCluster.WITNESS);
        SimulatedCluster.sleep(IDLE_TIME);
        long initialBytes = witness.allocatedBytes();
        SimulatedCluster.sleep(IDLE_TIME);
        return witness.allocatedBytes() - initialBytes;
    }
}
