package dev.belay.decision.status;

import static dev.belay.decision.Samples.ALPHA;
import static dev.belay.decision.Samples.BETA;
import static dev.belay.decision.Samples.DISARMING;
import static dev.belay.decision.Samples.GAMMA;
import static dev.belay.decision.status.Sights.mirrored;
import static dev.belay.decision.status.Sights.pair;
import static dev.belay.decision.status.Sights.shared;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component.Health;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.VmName;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The one glance: a sentence, and a line for each cause. */
class StatusTest {
    private static final VmName WEB = new VmName("web");
    private static final VmName TWIN = new VmName("twin");

    @Test
    void whenAllIsWellNobodyIsBothered() {
        var status =
                Status.of(
                        new Sights()
                                .with(
                                        shared("db", ALPHA, 1024, 0),
                                        mirrored("web", ALPHA, BETA),
                                        pair("twin", BETA, GAMMA))
                                .seen());

        assertThat(status.concerns()).isEmpty();
        assertThat(status.sentence()).isEqualTo("All VMs are running and protected");
        assertThat(status.scope()).isEqualTo("3 VMs, 3 servers");
        assertThat(status.health()).isEqualTo(Health.HEALTHY);
        assertThat(status.act()).isFalse();
    }

    /** With one of three votes gone, no VM survives the next loss, wherever it runs. */
    @Test
    void aLostServerIsOneConcernWithAllThatItHurts() {
        var status =
                Status.of(
                        new Sights()
                                .with(shared("web", BETA, 1024, 0), pair("twin", BETA, GAMMA))
                                .fenced(ALPHA)
                                .seen());

        assertThat(status.sentence()).contains("none is protected");
        assertThat(status.health()).isEqualTo(Health.DEGRADED);
        assertThat(status.concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.id()).isEqualTo("server/alpha");
                    assertThat(concern.urgency()).isEqualTo(Urgency.SOON);
                    assertThat(concern.unprotected()).containsExactly(WEB, TWIN);
                    assertThat(concern.down()).isEmpty();
                    assertThat(concern.since()).isPresent();
                    assertThat(concern.todo()).startsWith("Repair");
                });
    }

    @Test
    void aVmThatOnlyTheLostServerCouldTakeMakesItUrgent() {
        var web = shared("web", ALPHA, 8000, 0);
        var waiting =
                new Waiting(web.vm(), List.of(new Refusal(BETA, "it has 100 MiB free", false)));

        var status =
                Status.of(
                        new Sights()
                                .with(
                                        waiting,
                                        shared("b", BETA, 4096, 0),
                                        shared("c", GAMMA, 4096, 0))
                                .fenced(ALPHA)
                                .seen());

        assertThat(status.sentence()).isEqualTo("web is down");
        assertThat(status.health()).isEqualTo(Health.FAILED);
        assertThat(status.concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.urgency()).isEqualTo(Urgency.NOW);
                    assertThat(concern.down()).containsExactly(WEB);
                });
    }

    @Test
    void whatIsNotProtectedByItselfIsNotLaidAtAnothersDoor() {
        var huge = shared("huge", BETA, 8192, 0);

        var status = Status.of(new Sights().with(huge, shared("web", ALPHA, 8000, 0)).seen());

        assertThat(status.concerns())
                .allSatisfy(concern -> assertThat(concern.kind()).isEqualTo(Kind.VM));
    }

    @Test
    void whileDisarmedNobodyHasToActUntilSomethingFails() {
        var status =
                Status.of(
                        new Sights()
                                .with(shared("web", ALPHA, 1024, 0))
                                .disarmed(DISARMING)
                                .seen());

        assertThat(status.act()).isFalse();
        assertThat(status.concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.kind()).isEqualTo(Kind.DISARMED);
                    assertThat(concern.unprotected()).containsExactly(WEB);
                });
    }

    @Test
    void withoutAMajorityNothingIsCalledRunning() {
        var status =
                Status.of(
                        new Sights()
                                .with(shared("web", ALPHA, 1024, 0))
                                .fenced(BETA)
                                .fenced(GAMMA)
                                .seen());

        assertThat(status.sentence()).contains("web", "possibly down");
        assertThat(status.concerns().getFirst().kind()).isEqualTo(Kind.VOTES);
        assertThat(status.concerns().getFirst().down()).containsExactly(WEB);
    }
}
