package dev.belay.decision.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Component;
import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import java.util.List;
import org.junit.jupiter.api.Test;

/** When it is told that a part of a server got worse or better. */
class ComponentLifeTest {
    private static final int GOOD = ComponentLife.GOOD_LOOKS;

    private ComponentLife life = ComponentLife.NEW;

    private static Component part(Kind kind, Health health) {
        return new Component(kind, "it", health, health == Health.HEALTHY ? "" : "why");
    }

    private void sees(Kind kind, Health health, int looks) {
        for (int look = 0; look < looks; look++) {
            life = life.seen(List.of(part(kind, health)));
        }
    }

    private void hears(int looks) {
        for (int look = 1; look <= looks; look++) {
            life = life.unanswered(look);
        }
    }

    private Health told() {
        return life.told().getFirst().health();
    }

    @Test
    void theFirstLookIsTold() {
        sees(Kind.UPLINK, Health.UNKNOWN, 1);
        assertThat(told()).isEqualTo(Health.UNKNOWN);
        sees(Kind.UPLINK, Health.HEALTHY, 1);
        assertThat(told()).isEqualTo(Health.HEALTHY);
    }

    @Test
    void aLostCarrierIsToldAtOnce() {
        sees(Kind.UPLINK, Health.HEALTHY, 5);
        sees(Kind.UPLINK, Health.FAILED, 1);
        assertThat(told()).isEqualTo(Health.FAILED);
    }

    @Test
    void heatIsToldWhenItStays() {
        sees(Kind.TEMPERATURE, Health.HEALTHY, 1);
        sees(Kind.TEMPERATURE, Health.FAILED, ComponentLife.HOT_LOOKS - 1);
        assertThat(told()).isEqualTo(Health.HEALTHY);
        sees(Kind.TEMPERATURE, Health.HEALTHY, 1);
        sees(Kind.TEMPERATURE, Health.FAILED, ComponentLife.HOT_LOOKS);
        assertThat(told()).isEqualTo(Health.FAILED);
    }

    @Test
    void itIsWellAgainAfterManyGoodLooksInARow() {
        sees(Kind.UPLINK, Health.FAILED, 1);
        sees(Kind.UPLINK, Health.HEALTHY, GOOD - 1);
        sees(Kind.UPLINK, Health.FAILED, 1);
        sees(Kind.UPLINK, Health.HEALTHY, GOOD - 1);
        assertThat(told()).isEqualTo(Health.FAILED);
        sees(Kind.UPLINK, Health.HEALTHY, 1);
        assertThat(told()).isEqualTo(Health.HEALTHY);
    }

    @Test
    void eachRelapseTakesTwiceAsLong() {
        for (int looks = GOOD; looks <= 4 * GOOD; looks *= 2) {
            sees(Kind.UPLINK, Health.FAILED, 1);
            sees(Kind.UPLINK, Health.HEALTHY, looks - 1);
            assertThat(told()).isEqualTo(Health.FAILED);
            sees(Kind.UPLINK, Health.HEALTHY, 1);
            assertThat(told()).isEqualTo(Health.HEALTHY);
        }
    }

    @Test
    void noPartWaitsLongerThanTheCoolDown() {
        life = ComponentLife.trusting(GOOD + 10);
        for (int looks : new int[] {GOOD, GOOD + 10, GOOD + 10}) {
            sees(Kind.UPLINK, Health.FAILED, 1);
            sees(Kind.UPLINK, Health.HEALTHY, looks - 1);
            assertThat(told()).isEqualTo(Health.FAILED);
            sees(Kind.UPLINK, Health.HEALTHY, 1);
            assertThat(told()).isEqualTo(Health.HEALTHY);
        }
    }

    @Test
    void relapsesAreForgottenAfterLong() {
        for (int relapse = 0; relapse < 20; relapse++) {
            sees(Kind.UPLINK, Health.FAILED, 1);
            sees(Kind.UPLINK, Health.HEALTHY, GOOD << ComponentLife.MOST_DOUBLINGS);
            assertThat(told()).as("no wait is longer").isEqualTo(Health.HEALTHY);
        }
        sees(Kind.UPLINK, Health.HEALTHY, GOOD << ComponentLife.MOST_DOUBLINGS);
        sees(Kind.UPLINK, Health.FAILED, 1);
        sees(Kind.UPLINK, Health.HEALTHY, GOOD);
        assertThat(told()).isEqualTo(Health.HEALTHY);
    }

    @Test
    void whatCannotBeSeenIsUnknownAfterSomeLooks() {
        sees(Kind.MEMORY, Health.HEALTHY, 1);
        hears(ComponentLife.UNSEEN_LOOKS - 1);
        assertThat(told()).isEqualTo(Health.HEALTHY);
        hears(ComponentLife.UNSEEN_LOOKS);
        assertThat(told()).isEqualTo(Health.UNKNOWN);
    }

    @Test
    void aDiskThatDoesNotAnswerHasFailed() {
        sees(Kind.DISK, Health.HEALTHY, 1);
        hears(ComponentLife.UNSEEN_LOOKS - 1);
        assertThat(told()).isEqualTo(Health.HEALTHY);
        life = life.unanswered(ComponentLife.UNSEEN_LOOKS);
        assertThat(told()).isEqualTo(Health.FAILED);
    }

    @Test
    void whatWasSickIsNotWellBecauseNobodySeesIt() {
        sees(Kind.DRIVE, Health.DEGRADED, 1);
        sees(Kind.DRIVE, Health.UNKNOWN, 10 * GOOD);
        assertThat(told()).isEqualTo(Health.DEGRADED);
    }

    @Test
    void aSickPartThatIsGoneIsForgottenLate() {
        sees(Kind.DRIVE, Health.FAILED, 1);
        for (int look = 1; look < GOOD; look++) {
            life = life.seen(List.of());
        }
        assertThat(told()).isEqualTo(Health.FAILED);
        assertThat(life.seen(List.of()).told()).isEmpty();
    }

    @Test
    void whyIsToldOnce() {
        life = life.seen(List.of(new Component(Kind.MEMORY, "mc0", Health.DEGRADED, "12")));
        life = life.seen(List.of(new Component(Kind.MEMORY, "mc0", Health.DEGRADED, "13")));
        assertThat(life.told()).extracting(Component::why).containsExactly("12");
    }

    @Test
    void aDiskThatIsWellWarnsForAsLongAsItIsNearlyFull() {
        for (var why : List.of("", "less than a tenth of it is free", "")) {
            life = life.seen(List.of(new Component(Kind.DISK, "/srv", Health.HEALTHY, why)));

            assertThat(life.told()).extracting(Component::why).containsExactly(why);
        }
    }
}
