package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.Samples;
import dev.belay.model.CalendarRetention;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskBus;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BackupJobsTest {
    private static final Instant START = Instant.parse("2027-01-01T00:30:00Z");
    private static final CalendarRetention RETENTION = new CalendarRetention(3, 2, 2, "UTC");
    private static final ScheduledJob JOB =
            new ScheduledJob("all", "nas", Optional.empty(), 1, 210, 2, RETENTION);
    private static final VmName WEB = new VmName("web");
    private static final JobResults.Step BACKUP = new JobResults.Step(WEB, JobResults.Kind.BACKUP);
    private static final JobResults.Step COPY =
            new JobResults.Step(WEB, JobResults.Kind.OFFSITE_COPY);
    private static final JobResults.Step VERIFY =
            new JobResults.Step(WEB, JobResults.Kind.VERIFICATION);

    private static BackupJobs.JobAttempt attempt(JobResults.Step step, Optional<String> directory) {
        return new BackupJobs.JobAttempt(
                "all", 1, step, new BackupPlan.BackupAttempt(START, START, directory, "detail"));
    }

    @Test
    void jobAlwaysHasItsTarget() {
        var state =
                new BackupJobs(
                        List.of(new NamedTarget("nas", "/backup", Optional.empty())), List.of(JOB));

        assertThat(BackupJobs.NONE.decide(START, new BackupJobs.SetBackupJob(JOB)))
                .isInstanceOf(Decision.Rejected.class);
        assertThat(state.decide(START, new BackupJobs.RemoveBackupTarget("nas")))
                .isInstanceOf(Decision.Rejected.class);
        assertThat(state.decide(START, new BackupJobs.SetBackupJob(JOB)))
                .isInstanceOf(Decision.Ignored.class);
    }

    @Test
    void jobSelectsSharedDiskUnlessItIsOnFastPath() {
        for (boolean fastPath : List.of(false, true)) {
            var disk =
                    new DiskSpec(
                            "root",
                            DiskKind.SHARED,
                            Optional.of("rbd:vms/web"),
                            "raw",
                            0,
                            false,
                            DiskBus.VIRTIO,
                            fastPath,
                            false);

            assertThat(JOB.selects(Samples.SPEC.withDisks(List.of(disk)))).isEqualTo(!fastPath);
        }
    }

    @Test
    void backupIsDueAtOnceThenHourlyAndOnRequest() {
        var fresh = JobResults.of(JOB, START);
        var saved = fresh.with(attempt(BACKUP, Optional.of("/backup/web-1")));

        assertThat(fresh.nextAttemptAt(BACKUP, START)).contains(START);
        assertThat(saved.nextAttemptAt(BACKUP, START)).contains(START.plus(Duration.ofHours(1)));
        assertThat(saved.rescheduled(JOB, START).nextAttemptAt(BACKUP, START)).contains(START);
    }

    @Test
    void jobIsProblemAfterTwoMissedRunsOrTwelveHours() {
        var success = attempt(BACKUP, Optional.of("/backup/web-1"));
        var hourly = JobResults.of(JOB, START).with(success);
        var daily =
                JobResults.of(
                                new ScheduledJob(
                                        "all", "nas", Optional.empty(), 24, 30, 2, RETENTION),
                                START)
                        .with(success);

        assertThat(hourly.problem(BACKUP, START.plus(Duration.ofMinutes(179)))).isEmpty();
        assertThat(hourly.problem(BACKUP, START.plus(Duration.ofMinutes(181))))
                .get()
                .asString()
                .contains("missed two runs");
        assertThat(daily.problem(BACKUP, START.plus(Duration.ofHours(35)))).isEmpty();
        assertThat(daily.problem(BACKUP, START.plus(Duration.ofHours(37)))).isPresent();
    }

    @Test
    void failedCopyIsRetriedWithoutAnotherBackup() {
        var failure = attempt(COPY, Optional.empty());
        var failed =
                JobResults.of(JOB, START)
                        .with(attempt(BACKUP, Optional.of("/backup/web-1")))
                        .with(failure)
                        .with(failure);

        assertThat(failed.nextAttemptAt(COPY, START)).contains(START.plus(Duration.ofMinutes(5)));
        assertThat(failed.problem(COPY, START)).contains("detail");
        assertThat(failed.problem(BACKUP, START)).isEmpty();
        assertThat(
                        failed.with(attempt(COPY, Optional.of("/backup/web-1")))
                                .nextAttemptAt(COPY, START))
                .isEmpty();
    }

    @Test
    void verificationFollowsFirstBackupAndThenRunsDaily() {
        var saved = JobResults.of(JOB, START).with(attempt(BACKUP, Optional.of("/backup/web-1")));
        var verified = saved.with(attempt(VERIFY, Optional.of("/backup")));
        var failed = saved.with(attempt(VERIFY, Optional.empty()));

        assertThat(JobResults.of(JOB, START).nextAttemptAt(VERIFY, START)).isEmpty();
        assertThat(saved.nextAttemptAt(VERIFY, START)).contains(START);
        assertThat(verified.nextAttemptAt(VERIFY, START)).contains(START.plus(Duration.ofDays(1)));
        assertThat(verified.uncopiedBackup(WEB)).contains("/backup/web-1");
        assertThat(verified.problem(VERIFY, START.plus(Duration.ofDays(5)))).isEmpty();
        assertThat(failed.problem(VERIFY, START)).contains("detail");
        assertThat(failed.problem(BACKUP, START)).isEmpty();

        var disabled =
                failed.rescheduled(
                        new ScheduledJob(
                                "all",
                                "nas",
                                Optional.empty(),
                                1,
                                210,
                                2,
                                RETENTION,
                                Optional.of(0),
                                0),
                        START);
        assertThat(disabled.nextAttemptAt(VERIFY, START)).isEmpty();
        assertThat(disabled.problem(VERIFY, START)).isEmpty();
    }

    @Test
    void dailyRunKeepsItsLocalTimeAcrossDaylightSaving() {
        var job =
                new ScheduledJob(
                        "all",
                        "nas",
                        Optional.empty(),
                        24,
                        240,
                        1,
                        new CalendarRetention(0, 0, 0, "Europe/Berlin"));

        assertThat(job.nextRunAfter(Instant.parse("2027-03-27T03:00:00Z")))
                .isEqualTo("2027-03-28T02:00:00Z");
    }

    @Test
    void yearOfHourlyBackupsHasShortChainsAndOneFullBackupPerMonth() {
        var chains = new LinkedHashMap<Instant, List<Instant>>(Map.of(START, List.of(START)));
        for (int hour = 1; hour < 365 * 24; hour++) {
            var now = START.plus(Duration.ofHours(hour));
            var chain =
                    new ArrayList<>(
                            Retention.selectParent(
                                            chains.lastEntry().getValue(),
                                            RETENTION,
                                            time -> time,
                                            now)
                                    .map(chains::get)
                                    .orElse(List.of()));
            chain.add(now);
            chains.put(now, chain);
        }
        var kept =
                Retention.selectByCalendar(List.copyOf(chains.keySet()), RETENTION, time -> time);

        assertThat(chains.values())
                .allMatch(chain -> chain.size() <= 35)
                .filteredOn(chain -> chain.size() == 1)
                .hasSize(12);
        assertThat(kept)
                .map(time -> time.toString().substring(5, 13))
                .containsOnly(
                        "11-01T00",
                        "12-01T00",
                        "12-20T00",
                        "12-27T00",
                        "12-29T00",
                        "12-30T00",
                        "12-31T00");
        assertThat(kept.stream().map(chains::get).flatMap(List::stream).distinct())
                .as("with the backups that they depend on")
                .hasSize(10);
    }
}
