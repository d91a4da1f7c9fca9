package dev.belay.decision.drill;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.AT;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.DISARMING;
import static dev.belay.decision.Samples.E8;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.Samples.I1;
import static dev.belay.decision.status.Sights.mirrored;
import static dev.belay.decision.status.Sights.pair;
import static dev.belay.decision.status.Sights.shared;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.drill.Drill.Stage;
import dev.belay.decision.status.Fate.Outcome;
import dev.belay.decision.status.Sights;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.RunRight;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** What a drill compares, and when there is none. */
class DrillTest {
    private static final Present TWIN = pair("twin", ALPHA, GAMMA);
    private static final Sights BEFORE =
            new Sights()
                    .with(
                            shared("web", ALPHA, 1024, 0),
                            mirrored("shop", BETA, ALPHA),
                            TWIN,
                            shared("db", BETA, 1024, 0));

    /** Its second copy goes on, with the same memory. */
    private static final Present TWIN_ON_GAMMA =
            new Running(TWIN.vm(), new RunRight(TWIN.vm().spec().name(), E8, GAMMA, I1));

    private static final Sights AFTER =
            new Sights()
                    .with(
                            shared("web", BETA, 1024, 0),
                            shared("shop", BETA, 1024, 0),
                            TWIN_ON_GAMMA,
                            shared("db", BETA, 1024, 0))
                    .fenced(ALPHA);

    private static Optional<String> refusal(Sights sights) {
        return Drill.refusal(sights.node(ALPHA), sights.seen(), sights.ifDies(ALPHA));
    }

    private static Drill begun() {
        assertThat(refusal(BEFORE)).isEmpty();
        return Drill.begin(BEFORE.ifDies(ALPHA), BEFORE.seen().vms(), AT);
    }

    @Test
    void eachVmIsMeasuredByItsLevel() {
        var drill = begun().look(BEFORE.seen(), false, false).look(AFTER.seen(), false, false);

        assertThat(drill.trials())
                .extracting(
                        trial -> trial.forecast().vm().value(),
                        trial -> trial.measured().orElseThrow().outcome(),
                        trial -> trial.measured().orElseThrow().server().orElse(ALPHA))
                .containsExactly(
                        tuple("shop", Outcome.RUNS_ON, BETA),
                        tuple("twin", Outcome.TAKEN_OVER, GAMMA),
                        tuple("web", Outcome.BOOTS, BETA));
        assertThat(drill.isAsForecast()).isTrue();
        assertThat(drill.stage()).isEqualTo(Stage.CUT);
    }

    @Test
    void itIsOverWhenTheServerIsBack() {
        var open = begun().look(AFTER.seen(), false, false).look(AFTER.seen(), true, false);
        assertThat(open.stage()).isEqualTo(Stage.RETURNING);

        assertThat(open.look(BEFORE.seen(), true, false).stage()).isEqualTo(Stage.BACK);
        assertThat(open.look(BEFORE.seen(), true, false).sentence()).contains("went as predicted");
        assertThat(open.look(AFTER.seen(), true, true).sentence())
                .contains("alpha has not rejoined");
        assertThat(open.look(AFTER.seen(), true, true).isAsForecast()).isFalse();
    }

    @Test
    void whatIsStillDownWhenTheCutEndsWasNotForecast() {
        var down = new Waiting(shared("web", ALPHA, 1024, 0).vm(), List.of());
        var sights = new Sights().with(down, TWIN_ON_GAMMA).fenced(ALPHA);

        var drill = begun().look(sights.seen(), false, false);
        assertThat(drill.trials().getLast().measured()).as("it may come yet").isEmpty();
        drill = drill.look(sights.seen(), true, true);

        assertThat(drill.isAsForecast()).isFalse();
        assertThat(drill.sentence())
                .contains("not go as predicted for web.", "alpha has not rejoined");
    }

    @Test
    void aServerThatNobodyMissedWasNotCutOff() {
        var drill = begun().look(BEFORE.seen(), false, false).look(BEFORE.seen(), true, false);

        assertThat(drill.stage()).isEqualTo(Stage.BACK);
        assertThat(drill.isAsForecast()).isFalse();
        assertThat(drill.sentence()).contains("alpha", "not tested");
    }

    @Test
    void thereIsNoneWhereAVmWouldStayDown() {
        var full = new Sights().with(shared("web", ALPHA, 8000, 0), shared("db", BETA, 8000, 0));
        assertThat(refusal(full.with(shared("shop", GAMMA, 8000, 0))))
                .hasValueSatisfying(why -> assertThat(why).contains("web stays down", "VM web:"));
    }

    /** Nothing would boot elsewhere, but a second copy would not come back. */
    @Test
    void thereIsNoneWhileDisarmed() {
        assertThat(refusal(new Sights().with(shared("db", BETA, 1024, 0)).disarmed(DISARMING)))
                .hasValueSatisfying(why -> assertThat(why).contains("disarmed", "belay arm"));
    }

    @Test
    void thereIsNoneWhileAnotherServerIsAway() {
        assertThat(refusal(new Sights().fenced(GAMMA)))
                .hasValueSatisfying(why -> assertThat(why).contains("gamma offline"));
        assertThat(refusal(new Sights().fenced(ALPHA)))
                .hasValueSatisfying(why -> assertThat(why).contains("a server that is up"));
    }
}
