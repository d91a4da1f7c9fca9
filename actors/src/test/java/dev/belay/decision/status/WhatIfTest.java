package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.DISARMING;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.status.Sights.mirrored;
import static dev.belay.decision.status.Sights.pair;
import static dev.belay.decision.status.Sights.shared;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.belay.decision.status.Fate.Outcome;
import org.junit.jupiter.api.Test;

/** The forecast, by the decisions that would be taken. */
class WhatIfTest {
    private static final Sights ALL =
            new Sights()
                    .with(
                            shared("db", BETA, 1024, 0),
                            mirrored("web", ALPHA, BETA),
                            mirrored("shop", BETA, ALPHA),
                            pair("twin", ALPHA, GAMMA));

    @Test
    void eachVmGoesOnByItsLevel() {
        var forecast = ALL.ifDies(ALPHA);

        assertThat(forecast.sentence()).contains("alpha", "all VMs keep running or recover");
        assertThat(forecast.inShort()).isEqualTo("1 VM would restart");
        assertThat(forecast.fates())
                .extracting(
                        fate -> fate.vm().value(),
                        Fate::outcome,
                        fate -> fate.server().orElse(ALPHA))
                .containsExactly(
                        tuple("shop", Outcome.RUNS_ON, BETA),
                        tuple("twin", Outcome.TAKEN_OVER, GAMMA),
                        tuple("web", Outcome.BOOTS, BETA));
    }

    @Test
    void whoeverTakesOverLooksForTheNextCopy() {
        assertThat(ALL.ifDies(ALPHA).fates())
                .filteredOn(fate -> fate.outcome() != Outcome.RUNS_ON)
                .allSatisfy(fate -> assertThat(fate.copyOn()).isPresent());
    }

    /** There is room for one of them, and the one of higher priority gets it. */
    @Test
    void roomIsGivenAwayOnce() {
        var forecast =
                new Sights()
                        .with(
                                shared("a", ALPHA, 4000, 0),
                                shared("z", ALPHA, 4000, 9),
                                shared("b", BETA, 4000, 0),
                                shared("c", GAMMA, 8000, 0))
                        .ifDies(ALPHA);

        assertThat(forecast.sentence()).contains("alpha", ", a stays down");
        assertThat(forecast.fates().getFirst().server()).contains(BETA);
        assertThat(forecast.fates().getLast().explanation()).contains("No server can host");
    }

    @Test
    void withoutItsVoteAllStandsStill() {
        var forecast = new Sights().with(shared("web", BETA, 1024, 0)).fenced(GAMMA).ifDies(ALPHA);

        assertThat(forecast.sentence()).contains("alpha", "all VMs pause");
        assertThat(forecast.why()).contains("gamma is not responding");
        assertThat(forecast.fates())
                .singleElement()
                .satisfies(fate -> assertThat(fate.outcome()).isEqualTo(Outcome.STANDS_STILL));
    }

    /** Nobody fences a server then, but pairs need no fencing. */
    @Test
    void whileDisarmedOnlyPairsGoOn() {
        var forecast =
                new Sights()
                        .with(shared("web", ALPHA, 1024, 0), pair("twin", ALPHA, GAMMA))
                        .disarmed(DISARMING)
                        .ifDies(ALPHA);

        assertThat(forecast.fates())
                .extracting(Fate::outcome)
                .containsExactly(Outcome.TAKEN_OVER, Outcome.STAYS_DOWN);
        assertThat(forecast.fates().getLast().explanation()).contains("disarmed");
    }

    @Test
    void whatIsLostAlreadyCannotDie() {
        assertThat(new Sights().fenced(ALPHA).ifDies(ALPHA).sentence())
                .contains("alpha", "already down");
    }
}
