package dev.belay.decision.drill;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.cluster.Disarming;
import dev.belay.decision.drill.plan.DrillPlan;
import dev.belay.decision.drill.plan.DrillPlan.TimeOfDay;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.Sights;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which node begins a drill that is due, and when none does. */
class DrillScheduleTest {
    private static final Instant NOW = Instant.parse("2026-12-23T03:00:00Z");
    private static final DrillPlan PLAN =
            new DrillPlan(Optional.of(new TimeOfDay(3, 0, "UTC", false)), Instant.EPOCH, List.of());

    private static List<String> begun(ObservedCluster seen, boolean isUpdating) {
        return seen.nodes().stream()
                .map(ObservedNode::name)
                .flatMap(node ->
                        DrillSchedule.of(PLAN, seen, isUpdating, node, NOW).stream()
                                .map(server -> node + " cuts off " + server))
                .toList();
    }

    @Test
    void oneOfTheOtherNodesBeginsIt() {
        assertThat(begun(new Sights().seen(), false))
                .containsExactly("%s cuts off %s".formatted(BETA, ALPHA));
    }

    @Test
    void thereIsNoneWhileAnythingElseGoesOn() {
        var lost = new Sights().fenced(BETA);
        var disarmed =
                new Sights().disarmed(new Disarming(NOW, Duration.ofHours(1), "ada", "new switch"));

        assertThat(begun(lost.seen(), false)).isEmpty();
        assertThat(begun(disarmed.seen(), false)).isEmpty();
        assertThat(begun(new Sights().seen(), true)).as("an update").isEmpty();
    }
}
