package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.decision.backup.BackupPlan.Daily;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.backup.BackupPlanInput.TellBackup;
import dev.belay.model.VmName;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class BackupPlanLifeTest {
    private static final VmName WEB = new VmName("web");
    private static final Daily NIGHT = new Daily("/backup", 7, 2, 30, "Europe/Berlin");
    private static final Instant PLANNED = inBerlin("2027-03-26T15:00");

    private BackupPlans state = BackupPlans.NEW;

    @BeforeEach
    void plan() {
        say(PLANNED, new PlanBackups(WEB, Optional.of(NIGHT)));
    }

    private Decision<BackupPlanEvent, Void> say(Instant at, BackupPlanInput input) {
        var decision = BackupPlanLife.decide(state, at, input);
        if (decision instanceof Accepted<BackupPlanEvent, Void>(var events, _)) {
            events.forEach(event -> state = BackupPlanLife.apply(state, event));
        }
        return decision;
    }

    private static Instant inBerlin(String time) {
        return LocalDateTime.parse(time).atZone(ZoneId.of("Europe/Berlin")).toInstant();
    }

    private Decision<BackupPlanEvent, Void> tried(Instant at, boolean isWhole) {
        var folder = Optional.of("/backup/web").filter(_ -> isWhole);
        return say(at, new TellBackup(WEB, PLANNED, new BackupTry(at, at, folder, "")));
    }

    private BackupPlan web() {
        return state.of(WEB).orElseThrow();
    }

    private boolean isTurn(Instant now) {
        return state.turn(now, _ -> true).isPresent();
    }

    @Test
    void theFirstIsMadeAtOnceAndThenOneEachDayAlsoWhenThatHourIsLeftOut() {
        assertThat(isTurn(PLANNED)).isTrue();
        tried(PLANNED, true);
        assertThat(isTurn(inBerlin("2027-03-27T02:29"))).isFalse();
        assertThat(isTurn(inBerlin("2027-03-27T02:30"))).isTrue();
        tried(inBerlin("2027-03-27T02:30"), true);

        assertThat(web().next(inBerlin("2027-03-27T02:31")))
                .isEqualTo(inBerlin("2027-03-28T03:30"));
    }

    @Test
    void oneThatWasNotMadeInTimeIsMissedAndMadeOnceWhenItCanBe() {
        tried(PLANNED, true);
        assertThat(web().needsSomebody(inBerlin("2027-03-27T14:29"))).isFalse();
        assertThat(web().needsSomebody(inBerlin("2027-03-27T14:31"))).isTrue();
        var later = inBerlin("2027-04-02T10:00");
        assertThat(state.turn(later, _ -> false)).isEmpty();
        assertThat(isTurn(later)).isTrue();

        tried(later, true);

        assertThat(isTurn(later)).isFalse();
        assertThat(web().needsSomebody(later)).isFalse();
    }

    @Test
    void oneThatFailsIsTriedEverMoreRarelyButAtItsTimeOfDay() {
        tried(PLANNED, false);
        assertThat(web().needsSomebody(PLANNED)).isTrue();
        assertThat(web().next(PLANNED)).isEqualTo(inBerlin("2027-03-26T15:05"));
        tried(web().next(PLANNED), false);
        assertThat(web().next(PLANNED)).isEqualTo(inBerlin("2027-03-26T15:15"));
        for (int more = 0; more < 6; more++) {
            tried(web().next(PLANNED), false);
        }
        var night = inBerlin("2027-03-27T02:30");
        assertThat(web().next(PLANNED)).isEqualTo(night);

        tried(night, true);

        assertThat(web().needsSomebody(night)).isFalse();
    }

    @Test
    void whatAClockFarAheadNotedHoldsNoBackupUp() {
        tried(inBerlin("2037-01-01T00:00"), true);

        assertThat(isTurn(PLANNED)).isTrue();
    }

    @Test
    void newsThatComeTwiceOrOfAnEarlierPlanChangeNothing() {
        tried(PLANNED, false);
        assertThat(tried(PLANNED, false)).isInstanceOf(Ignored.class);
        assertThat(say(PLANNED.plusSeconds(1), new PlanBackups(WEB, Optional.of(NIGHT))))
                .isInstanceOf(Ignored.class);
        say(
                PLANNED.plusSeconds(1),
                new PlanBackups(WEB, Optional.of(new Daily("/other", 7, 3, 0, "UTC"))));

        assertThat(tried(PLANNED, true)).isInstanceOf(Ignored.class);
        assertThat(isTurn(PLANNED.plusSeconds(1))).isTrue();
    }

    @Test
    void aPlaceThatDoesNotExistAndOnePlanTooManyAreRefused() {
        var nowhere = new Daily("/backup", 7, 3, 0, "Europe/Atlantis");
        assertThat(say(PLANNED, new PlanBackups(WEB, Optional.of(nowhere))))
                .isInstanceOf(Rejected.class);
        for (int n = 1; n < BackupPlanLife.MOST; n++) {
            say(PLANNED, new PlanBackups(new VmName("vm" + n), Optional.of(NIGHT)));
        }
        var more = new PlanBackups(new VmName("more"), Optional.of(NIGHT));
        assertThat(say(PLANNED, more)).isInstanceOf(Rejected.class);
        say(PLANNED, new PlanBackups(WEB, Optional.empty()));
        assertThat(say(PLANNED, more)).isInstanceOf(Accepted.class);
    }
}
