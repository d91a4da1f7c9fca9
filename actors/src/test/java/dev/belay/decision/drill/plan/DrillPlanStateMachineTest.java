package dev.belay.decision.drill.plan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.drill.plan.DrillPlan.Schedule;
import dev.belay.decision.drill.plan.DrillPlan.Verdict;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * Tests the schedule for drills, which test failover by isolating one server at a time. A drill
 * succeeds if its outcome is as predicted.
 */
class DrillPlanStateMachineTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<ServerName> SERVERS = List.of(BRAVO, ALPHA);
    private static final Schedule THREE_AM = new Schedule(3, 0, "Europe/Berlin", false);

    private DrillPlan state = DrillPlan.EMPTY;

    private Decision<DrillPlanEvent, Void> submit(Instant at, DrillPlanInput input) {
        var decision = DrillPlanStateMachine.decide(state, at, input);
        if (decision instanceof Accepted<DrillPlanEvent, Void>(var events, _)) {
            events.forEach(event -> state = DrillPlanStateMachine.apply(state, event));
        }
        return decision;
    }

    private static Instant inBerlin(String time) {
        return LocalDateTime.parse(time).atZone(ZoneId.of("Europe/Berlin")).toInstant();
    }

    private void createPlanAt(String time) {
        submit(inBerlin(time), new DrillPlanInput.PlanDrills(Optional.of(THREE_AM)));
    }

    /**
     * Advances time in ten-minute steps and runs each drill that is due. Returns the time and
     * server of each drill.
     */
    private List<String> simulateDays(Instant from, int days, Verdict verdict) {
        var startedDrills = new ArrayList<String>();
        for (var now = from;
                now.isBefore(from.plus(Duration.ofDays(days)));
                now = now.plus(Duration.ofMinutes(10))) {
            var dueServer = state.dueServer(now, SERVERS);
            if (dueServer.isPresent()) {
                submit(now, new DrillPlanInput.BeginDrill(dueServer.get(), SERVERS));
                submit(
                        now.plusSeconds(90),
                        new DrillPlanInput.RecordDrillResult(dueServer.get(), verdict, "done"));
                startedDrills.add(
                        now.atZone(ZoneId.of("Europe/Berlin")).toLocalDateTime()
                                + " "
                                + dueServer.get());
            }
        }
        return startedDrills;
    }

    @Test
    void schedulesMonthlyDrillForEachServerOnSeparateDays() {
        assertThat(simulateDays(inBerlin("2026-10-01T00:00"), 40, Verdict.MATCHED_FORECAST))
                .isEmpty();
        createPlanAt("2026-10-10T12:00");

        assertThat(simulateDays(inBerlin("2026-10-10T12:00"), 60, Verdict.MATCHED_FORECAST))
                .as("same local time after daylight saving time ends")
                .containsExactly(
                        "2026-10-11T03:00 alpha",
                        "2026-10-12T03:00 bravo",
                        "2026-11-11T03:00 alpha",
                        "2026-11-12T03:00 bravo");
    }

    @Test
    void drillsOtherServersBeforeRetryingRefusedDrill() {
        createPlanAt("2026-10-10T12:00");

        assertThat(simulateDays(inBerlin("2026-10-11T00:00"), 3, Verdict.REFUSED))
                .containsExactly(
                        "2026-10-11T03:00 alpha",
                        "2026-10-12T03:00 bravo",
                        "2026-10-13T03:00 alpha");
    }

    @Test
    void drillCanBeginOnlyOnceAndOnlyWhenDue() {
        createPlanAt("2026-10-10T12:00");
        var now = inBerlin("2026-10-11T03:00");
        var begin = new DrillPlanInput.BeginDrill(ALPHA, SERVERS);

        assertThat(submit(now.minusSeconds(1), begin)).isInstanceOf(Rejected.class);
        assertThat(submit(now, begin)).isInstanceOf(Accepted.class);
        assertThat(submit(now.plusSeconds(1), begin)).isInstanceOf(Rejected.class);
        assertThat(submit(now.plusSeconds(1), new DrillPlanInput.BeginDrill(BRAVO, SERVERS)))
                .as("another server on the same day")
                .isInstanceOf(Rejected.class);
        assertThat(state.lastDrillOf(ALPHA))
                .map(DrillPlan.LastDrill::verdict)
                .contains(Verdict.UNKNOWN);
    }

    @Test
    void drillStaysDueForOneHourAfterScheduledTime() {
        createPlanAt("2026-10-10T12:00");

        assertThat(state.dueServer(inBerlin("2026-10-11T03:59"), SERVERS)).contains(ALPHA);
        assertThat(state.dueServer(inBerlin("2026-10-11T04:00"), SERVERS)).isEmpty();
    }

    @Test
    void planCreatedAfterScheduledTimeStartsNextDay() {
        createPlanAt("2026-10-10T03:30");

        assertThat(simulateDays(inBerlin("2026-10-10T03:30"), 1, Verdict.MATCHED_FORECAST))
                .containsExactly("2026-10-11T03:00 alpha");
    }

    /**
     * The first attempt has already disrupted the server's VMs, even though its result was never
     * recorded.
     */
    @Test
    void doesNotRepeatDrillWithUnknownResult() {
        createPlanAt("2026-10-10T12:00");
        submit(inBerlin("2026-10-11T03:00"), new DrillPlanInput.BeginDrill(ALPHA, SERVERS));

        assertThat(simulateDays(inBerlin("2026-10-12T00:00"), 10, Verdict.MATCHED_FORECAST))
                .containsExactly("2026-10-12T03:00 bravo");
    }

    @Test
    void refusedDrillNeedsAttentionUntilLaterDrillSucceeds() {
        createPlanAt("2026-10-10T12:00");
        simulateDays(inBerlin("2026-10-11T00:00"), 2, Verdict.REFUSED);

        submit(inBerlin("2026-10-13T03:00"), new DrillPlanInput.BeginDrill(ALPHA, SERVERS));
        assertThat(state.lastDrillOf(ALPHA)).get().matches(DrillPlan.LastDrill::needsAttention);
        submit(
                inBerlin("2026-10-13T03:02"),
                new DrillPlanInput.RecordDrillResult(ALPHA, Verdict.MATCHED_FORECAST, "done"));
        assertThat(state.lastDrillOf(ALPHA))
                .get()
                .matches(lastDrill -> !lastDrill.needsAttention());
    }

    @Test
    void rejectsInvalidTimeOrZone() {
        for (var invalidSchedule :
                List.of(
                        new Schedule(24, 0, "UTC", false),
                        new Schedule(3, 60, "UTC", false),
                        new Schedule(3, 0, "Europe/Nowhere", false))) {
            assertThat(
                            submit(
                                    Instant.EPOCH,
                                    new DrillPlanInput.PlanDrills(Optional.of(invalidSchedule))))
                    .isInstanceOf(Rejected.class);
        }
    }
}
