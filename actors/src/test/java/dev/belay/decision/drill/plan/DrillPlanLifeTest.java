package dev.belay.decision.drill.plan;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.drill.plan.DrillPlan.Course;
import dev.belay.decision.drill.plan.DrillPlan.TimeOfDay;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DrillPlanLifeTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName BRAVO = new ServerName("bravo");
    private static final List<ServerName> SERVERS = List.of(BRAVO, ALPHA);
    private static final TimeOfDay NIGHT = new TimeOfDay(3, 0, "Europe/Berlin", false);

    private DrillPlan state = DrillPlan.NEW;

    private Decision<DrillPlanEvent, Void> say(Instant at, DrillPlanInput input) {
        var decision = DrillPlanLife.decide(state, at, input);
        if (decision instanceof Accepted<DrillPlanEvent, Void>(var events, _)) {
            events.forEach(event -> state = DrillPlanLife.apply(state, event));
        }
        return decision;
    }

    private static Instant inBerlin(String time) {
        return LocalDateTime.parse(time).atZone(ZoneId.of("Europe/Berlin")).toInstant();
    }

    private void planAt(String time) {
        say(inBerlin(time), new DrillPlanInput.PlanDrills(Optional.of(NIGHT)));
    }

    /** Begins whatever is due, for so many days, and looks each ten minutes. */
    private List<String> days(Instant from, int days, Course course) {
        var begun = new ArrayList<String>();
        for (var now = from;
                now.isBefore(from.plus(Duration.ofDays(days)));
                now = now.plus(Duration.ofMinutes(10))) {
            var turn = state.turn(now, SERVERS);
            if (turn.isPresent()) {
                say(now, new DrillPlanInput.BeginDrill(turn.get(), SERVERS));
                say(now.plusSeconds(90), new DrillPlanInput.TellDrill(turn.get(), course, "done"));
                begun.add(
                        now.atZone(ZoneId.of("Europe/Berlin")).toLocalDateTime()
                                + " "
                                + turn.get());
            }
        }
        return begun;
    }

    @Test
    void eachServerHasItsTurnOnceAMonthOnADayOfItsOwn() {
        assertThat(days(inBerlin("2026-10-01T00:00"), 40, Course.AS_FORECAST)).isEmpty();
        planAt("2026-10-10T12:00");

        assertThat(days(inBerlin("2026-10-10T12:00"), 60, Course.AS_FORECAST))
                .as("also after summer time")
                .containsExactly(
                        "2026-10-11T03:00 alpha",
                        "2026-10-12T03:00 bravo",
                        "2026-11-11T03:00 alpha",
                        "2026-11-12T03:00 bravo");
    }

    @Test
    void oneThatIsRefusedIsTriedAgainAfterTheOthers() {
        planAt("2026-10-10T12:00");

        assertThat(days(inBerlin("2026-10-11T00:00"), 3, Course.REFUSED))
                .containsExactly(
                        "2026-10-11T03:00 alpha",
                        "2026-10-12T03:00 bravo",
                        "2026-10-13T03:00 alpha");
    }

    @Test
    void onlyTheFirstNodeThatWantsToBeginsIt() {
        planAt("2026-10-10T12:00");
        var now = inBerlin("2026-10-11T03:00");
        var begin = new DrillPlanInput.BeginDrill(ALPHA, SERVERS);

        assertThat(say(now.minusSeconds(1), begin)).isInstanceOf(Rejected.class);
        assertThat(say(now, begin)).isInstanceOf(Accepted.class);
        assertThat(say(now.plusSeconds(1), begin)).isInstanceOf(Rejected.class);
        assertThat(say(now.plusSeconds(1), new DrillPlanInput.BeginDrill(BRAVO, SERVERS)))
                .as("another server on the same day")
                .isInstanceOf(Rejected.class);
        assertThat(state.of(ALPHA)).map(DrillPlan.Held::course).contains(Course.UNKNOWN);
    }

    @Test
    void aTimeThatIsMissedIsNotMadeUpForInTheDaytime() {
        planAt("2026-10-10T12:00");

        assertThat(state.turn(inBerlin("2026-10-11T03:59"), SERVERS)).contains(ALPHA);
        assertThat(state.turn(inBerlin("2026-10-11T04:00"), SERVERS)).isEmpty();
    }

    @Test
    void whoPlansThemJustAfterTheTimeOfDayMeansTheNextDay() {
        planAt("2026-10-10T03:30");

        assertThat(days(inBerlin("2026-10-10T03:30"), 1, Course.AS_FORECAST))
                .containsExactly("2026-10-11T03:00 alpha");
    }

    /** Its server was cut off, and its VMs have moved. */
    @Test
    void oneWhoseEndNobodySawIsNotRepeated() {
        planAt("2026-10-10T12:00");
        say(inBerlin("2026-10-11T03:00"), new DrillPlanInput.BeginDrill(ALPHA, SERVERS));

        assertThat(days(inBerlin("2026-10-12T00:00"), 10, Course.AS_FORECAST))
                .containsExactly("2026-10-12T03:00 bravo");
    }

    @Test
    void aBadOneIsToldOfUntilTheNextHasGoneWell() {
        planAt("2026-10-10T12:00");
        days(inBerlin("2026-10-11T00:00"), 2, Course.REFUSED);

        say(inBerlin("2026-10-13T03:00"), new DrillPlanInput.BeginDrill(ALPHA, SERVERS));
        assertThat(state.of(ALPHA)).get().matches(DrillPlan.Held::needsSomebody);
        say(
                inBerlin("2026-10-13T03:02"),
                new DrillPlanInput.TellDrill(ALPHA, Course.AS_FORECAST, "done"));
        assertThat(state.of(ALPHA)).get().matches(held -> !held.needsSomebody());
    }

    @Test
    void thereHasToBeSuchATime() {
        for (var wrong :
                List.of(
                        new TimeOfDay(24, 0, "UTC", false),
                        new TimeOfDay(3, 60, "UTC", false),
                        new TimeOfDay(3, 0, "Europe/Entenhausen", false))) {
            assertThat(say(Instant.EPOCH, new DrillPlanInput.PlanDrills(Optional.of(wrong))))
                    .isInstanceOf(Rejected.class);
        }
    }
}
