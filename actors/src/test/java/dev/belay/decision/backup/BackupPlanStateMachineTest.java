package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Decision.Accepted;
import dev.belay.decision.Decision.Ignored;
import dev.belay.decision.Decision.Rejected;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlan.DailySchedule;
import dev.belay.decision.backup.BackupPlanInput.PlanBackups;
import dev.belay.decision.backup.BackupPlanInput.RecordAttempt;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class BackupPlanStateMachineTest {
    private static final VmName WEB = new VmName("web");

    /** Runs at 02:30 and keeps 7 backups. */
    private static final DailySchedule NIGHTLY =
            new DailySchedule("/backup", 7, 2, 30, "Europe/Berlin");

    private static final Instant PLAN_CREATED_AT = berlinTime("2027-03-26T15:00");

    private BackupPlans state = BackupPlans.EMPTY;

    @BeforeEach
    void scheduleNightlyBackups() {
        submit(PLAN_CREATED_AT, new PlanBackups(WEB, Optional.of(NIGHTLY)));
    }

    private Decision<BackupPlanEvent, Void> submit(Instant at, BackupPlanInput input) {
        var decision = BackupPlanStateMachine.decide(state, at, input);
        if (decision instanceof Accepted<BackupPlanEvent, Void>(var events, _)) {
            events.forEach(event -> state = BackupPlanStateMachine.apply(state, event));
        }
        return decision;
    }

    private static Instant berlinTime(String time) {
        return LocalDateTime.parse(time).atZone(ZoneId.of("Europe/Berlin")).toInstant();
    }

    private Decision<BackupPlanEvent, Void> recordAttempt(Instant at, boolean succeeded) {
        var directory = Optional.of("/backup/web").filter(_ -> succeeded);
        return submit(
                at,
                new RecordAttempt(WEB, PLAN_CREATED_AT, new BackupAttempt(at, at, directory, "")));
    }

    private BackupPlan webPlan() {
        return state.find(WEB).orElseThrow();
    }

    private boolean isDue(Instant now) {
        return state.nextDue(now, _ -> true).isPresent();
    }

    @Test
    void runsImmediatelyThenDailyEvenWhenDstSkipsTheHour() {
        assertThat(isDue(PLAN_CREATED_AT)).isTrue();
        recordAttempt(PLAN_CREATED_AT, true);
        assertThat(isDue(berlinTime("2027-03-27T02:29"))).isFalse();
        assertThat(isDue(berlinTime("2027-03-27T02:30"))).isTrue();
        recordAttempt(berlinTime("2027-03-27T02:30"), true);

        assertThat(webPlan().nextAttemptAt(berlinTime("2027-03-27T02:31")))
                .isEqualTo(berlinTime("2027-03-28T03:30"));
    }

    @Test
    void missedBackupsRaiseWarningAndTriggerSingleCatchUpRun() {
        recordAttempt(PLAN_CREATED_AT, true);
        assertThat(webPlan().needsAttention(berlinTime("2027-03-27T14:29"))).isFalse();
        assertThat(webPlan().needsAttention(berlinTime("2027-03-27T14:31"))).isTrue();
        var weekLater = berlinTime("2027-04-02T10:00");
        assertThat(state.nextDue(weekLater, _ -> false)).isEmpty();
        assertThat(isDue(weekLater)).isTrue();

        recordAttempt(weekLater, true);

        assertThat(isDue(weekLater)).isFalse();
        assertThat(webPlan().needsAttention(weekLater)).isFalse();
    }

    @Test
    void retriesWithBackoffButNoLaterThanScheduledTime() {
        recordAttempt(PLAN_CREATED_AT, false);
        assertThat(webPlan().needsAttention(PLAN_CREATED_AT)).isTrue();
        assertThat(nextRetry()).isEqualTo(berlinTime("2027-03-26T15:05"));
        recordAttempt(nextRetry(), false);
        assertThat(nextRetry()).isEqualTo(berlinTime("2027-03-26T15:15"));
        for (int retry = 0; retry < 6; retry++) {
            recordAttempt(nextRetry(), false);
        }
        var scheduledAt = berlinTime("2027-03-27T02:30");
        assertThat(nextRetry()).isEqualTo(scheduledAt);

        recordAttempt(scheduledAt, true);

        assertThat(webPlan().needsAttention(scheduledAt)).isFalse();
    }

    @Test
    void attemptWithFutureTimestampDoesNotDelayBackup() {
        recordAttempt(berlinTime("2037-01-01T00:00"), true);

        assertThat(isDue(PLAN_CREATED_AT)).isTrue();
    }

    @Test
    void ignoresDuplicateAndStaleInputs() {
        recordAttempt(PLAN_CREATED_AT, false);
        assertThat(recordAttempt(PLAN_CREATED_AT, false)).isInstanceOf(Ignored.class);
        assertThat(
                        submit(
                                PLAN_CREATED_AT.plusSeconds(1),
                                new PlanBackups(WEB, Optional.of(NIGHTLY))))
                .isInstanceOf(Ignored.class);
        submit(
                PLAN_CREATED_AT.plusSeconds(1),
                new PlanBackups(WEB, Optional.of(new DailySchedule("/other", 7, 3, 0, "UTC"))));

        assertThat(recordAttempt(PLAN_CREATED_AT, true)).isInstanceOf(Ignored.class);
        assertThat(isDue(PLAN_CREATED_AT.plusSeconds(1))).isTrue();
    }

    @Test
    void rejectsUnknownTimeZoneAndTooManyPlans() {
        var unknownZone = new DailySchedule("/backup", 7, 3, 0, "Europe/Atlantis");
        assertThat(submit(PLAN_CREATED_AT, new PlanBackups(WEB, Optional.of(unknownZone))))
                .isInstanceOf(Rejected.class);
        for (int n = 1; n < BackupPlanStateMachine.MAX_PLANS; n++) {
            submit(PLAN_CREATED_AT, new PlanBackups(new VmName("vm" + n), Optional.of(NIGHTLY)));
        }
        var extraPlan = new PlanBackups(new VmName("more"), Optional.of(NIGHTLY));
        assertThat(submit(PLAN_CREATED_AT, extraPlan)).isInstanceOf(Rejected.class);
        submit(PLAN_CREATED_AT, new PlanBackups(WEB, Optional.empty()));
        assertThat(submit(PLAN_CREATED_AT, extraPlan)).isInstanceOf(Accepted.class);
    }

    private Instant nextRetry() {
        return webPlan().nextAttemptAt(webPlan().lastFailure().orElseThrow().endedAt());
    }

    @Test
    void backupByClockThatWasHoursAheadPostponesNothing() {
        recordAttempt(PLAN_CREATED_AT.plus(Duration.ofHours(9)), true);

        assertThat(webPlan().nextAttemptAt(PLAN_CREATED_AT)).isEqualTo(PLAN_CREATED_AT);
    }
}
