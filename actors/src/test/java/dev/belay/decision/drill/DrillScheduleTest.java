package dev.belay.decision.drill;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.Schedule;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedClusterBuilder;
import dev.belay.decision.status.ObservedNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests which node starts a scheduled drill (a failover test that isolates a server), and when the
 * drill is skipped.
 */
class DrillScheduleTest {
    private static final Instant NOW = Instant.parse("2026-12-23T03:00:00Z");
    private static final DrillPlan PLAN =
            new DrillPlan(Optional.of(new Schedule(3, 0, "UTC", false)), Instant.EPOCH, List.of());

    private static List<String> startedDrills(ObservedCluster cluster, boolean isUpdating) {
        return cluster.nodes().stream()
                .map(ObservedNode::name)
                .flatMap(node ->
                        DrillSchedule.serverToIsolate(PLAN, cluster, isUpdating, node, NOW).stream()
                                .map(server -> node + " isolates " + server))
                .toList();
    }

    @Test
    void exactlyOneNodeStartsDrillAndIsolatesAnotherNode() {
        assertThat(startedDrills(new ObservedClusterBuilder().build(), false))
                .containsExactly("%s isolates %s".formatted(BETA, ALPHA));
    }

    @Test
    void skipsDrillIfClusterIsDegradedOrDisarmedOrUpdating() {
        var betaFenced = new ObservedClusterBuilder().withFencedServer(BETA);
        var failoverDisarmed =
                new ObservedClusterBuilder()
                        .withDisarmPeriod(
                                new DisarmPeriod(NOW, Duration.ofHours(1), "ada", "new switch"));

        assertThat(startedDrills(betaFenced.build(), false)).isEmpty();
        assertThat(startedDrills(failoverDisarmed.build(), false)).isEmpty();
        assertThat(startedDrills(new ObservedClusterBuilder().build(), true))
                .as("during an update")
                .isEmpty();
    }
}
