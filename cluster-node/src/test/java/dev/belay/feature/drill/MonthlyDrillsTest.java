package dev.belay.feature.drill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.Singletons;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.Schedule;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.HealthSummary;
import dev.belay.feature.drill.DrillRunnerTest.FakeServers;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.http.FakeCluster;
import dev.belay.model.ServerName;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * A drill tests failover by cutting a server off from the cluster. These tests check that a
 * scheduled drill starts only once and that its result is recorded.
 */
class MonthlyDrillsTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BETA = new ServerName("beta");

    private final FakeCluster cluster = new FakeCluster();
    private final FakeServers servers = new FakeServers();
    private boolean hasFenceAgent;
    private final DrillRunner runner =
            new DrillRunner(
                    cluster,
                    new NodeDirectory(
                            BETA, List.of(new Node(BETA, Role.SERVER, "127.0.0.1", 1, true, ""))),
                    servers,
                    _ -> hasFenceAgent,
                    Clock.systemUTC());

    @BeforeEach
    void scheduleDrillsAtNoon() {
        cluster.isBetaReachable = true;
        cluster.betaStatus = "up";
        assertThat(
                        cluster.request(
                                Singletons.DRILL_PLAN,
                                new DrillPlanInput.PlanDrills(
                                        Optional.of(new Schedule(12, 0, "UTC", false))),
                                Optional.empty()))
                .isCompleted();
    }

    @AfterEach
    void close() {

        servers.testKit.shutdownTestKit();
    }

    /** Polls with a new scheduler, like a node that has just started. */
    private void pollAt(Instant now) throws InterruptedException {
        cluster.drillRequestTime = now;
        new DrillScheduler(
                        cluster,
                        cluster,
                        () -> false,
                        BETA,
                        runner,
                        Clock.fixed(now, ZoneOffset.UTC))
                .poll();
    }

    @Test
    void drillStartsOnlyOnceAcrossSchedulerRestarts() throws InterruptedException {
        pollAt(FakeCluster.START_TIME.minusSeconds(1));
        assertThat(servers.sentMessages).isEmpty();

        pollAt(FakeCluster.START_TIME);
        pollAt(FakeCluster.START_TIME.plusSeconds(1));

        assertThat(servers.sentMessages).containsOnlyOnce("alpha Isolate");
        assertThat(cluster.state(Singletons.DRILL_PLAN).lastDrillOf(ALPHA))
                .map(DrillPlan.LastDrill::verdict)
                .contains(Verdict.UNKNOWN);
    }

    /**
     * The drill is refused because the server's fence agent would power the server off. The refusal
     * is reported as a concern (a health warning) only after the retry period.
     */
    @Test
    void reportsRefusedDrillOnlyAfterRetrying() throws InterruptedException {
        hasFenceAgent = true;

        pollAt(FakeCluster.START_TIME);
        assertThat(cluster.state(Singletons.DRILL_PLAN).lastDrills()).isEmpty();
        pollAt(FakeCluster.START_TIME.plus(Duration.ofMinutes(50)));

        assertThat(servers.sentMessages).isEmpty();
        assertThat(cluster.state(Singletons.DRILL_PLAN).lastDrillOf(ALPHA))
                .map(DrillPlan.LastDrill::verdict)
                .contains(Verdict.REFUSED);
        assertThat(HealthSummary.of(ClusterObserver.observe(cluster)).concerns())
                .filteredOn(concern -> concern.kind() == Concern.Kind.DRILL)
                .singleElement()
                .satisfies(concern -> assertThat(concern.explanation()).contains("--switch-off"));
    }
}
