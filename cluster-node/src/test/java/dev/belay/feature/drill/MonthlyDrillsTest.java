package dev.belay.feature.drill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.cluster.Singletons;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.Course;
import dev.belay.decision.drill.plan.DrillPlan.TimeOfDay;
import dev.belay.decision.drill.plan.DrillPlanInput;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Status;
import dev.belay.feature.drill.DrillRunnerTest.FakeServers;
import dev.belay.feature.status.ClusterObserver;
import dev.belay.http.FakeAdmin;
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

/** The journal's word decides who begins a drill, and keeps what came of it. */
class MonthlyDrillsTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BETA = new ServerName("beta");

    private final FakeAdmin admin = new FakeAdmin();
    private final FakeServers servers = new FakeServers();
    private boolean hasAgent;
    private final DrillRunner drills =
            new DrillRunner(
                    admin,
                    new NodeDirectory(
                            BETA, List.of(new Node(BETA, Role.SERVER, "127.0.0.1", 1, true, ""))),
                    servers,
                    _ -> hasAgent,
                    Clock.systemUTC());

    @BeforeEach
    void planAtNoon() {
        admin.betaAnswers = true;
        admin.betaState = "up";
        assertThat(
                        admin.request(
                                Singletons.DRILLS,
                                new DrillPlanInput.PlanDrills(
                                        Optional.of(new TimeOfDay(12, 0, "UTC", false))),
                                Optional.empty()))
                .isCompleted();
    }

    @AfterEach
    void close() {

        servers.kit.shutdownTestKit();
    }

    /** As a node that has just started does. */
    private void look(Instant now) throws InterruptedException {
        admin.drillsAt = now;
        new MonthlyDrills(admin, admin, () -> false, BETA, drills, Clock.fixed(now, ZoneOffset.UTC))
                .look();
    }

    @Test
    void aDrillBeginsOnceAlsoIfAnotherNodeGoesOn() throws InterruptedException {
        look(FakeAdmin.START.minusSeconds(1));
        assertThat(servers.told).isEmpty();

        look(FakeAdmin.START);
        look(FakeAdmin.START.plusSeconds(1));

        assertThat(servers.told).containsOnlyOnce("alpha CutOff");
        assertThat(admin.state(Singletons.DRILLS).of(ALPHA))
                .map(DrillPlan.Held::course)
                .contains(Course.UNKNOWN);
    }

    @Test
    void whatStandsAgainstItIsToldIfItIsNotOverSoon() throws InterruptedException {
        hasAgent = true;

        look(FakeAdmin.START);
        assertThat(admin.state(Singletons.DRILLS).last()).isEmpty();
        look(FakeAdmin.START.plus(Duration.ofMinutes(50)));

        assertThat(servers.told).isEmpty();
        assertThat(admin.state(Singletons.DRILLS).of(ALPHA))
                .map(DrillPlan.Held::course)
                .contains(Course.REFUSED);
        assertThat(Status.of(ClusterObserver.by(admin)).concerns())
                .filteredOn(concern -> concern.kind() == Concern.Kind.DRILL)
                .singleElement()
                .satisfies(concern -> assertThat(concern.why()).contains("--switch-off"));
    }
}
