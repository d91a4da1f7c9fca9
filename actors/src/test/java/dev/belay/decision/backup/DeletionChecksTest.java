package dev.belay.decision.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.CalendarRetention;
import dev.belay.model.OffsiteRepository;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class DeletionChecksTest {
    private static final NamedTarget TARGET =
            new NamedTarget(
                    "nas",
                    "/backup",
                    Optional.of(
                            new OffsiteRepository(
                                    "rest:https://vault.example.com/", "/etc/offsite", true)));

    private JobResults results =
            JobResults.of(
                    new ScheduledJob(
                            "all",
                            "nas",
                            Optional.empty(),
                            24,
                            0,
                            1,
                            new CalendarRetention(0, 0, 0, "UTC")),
                    Instant.EPOCH);

    private Optional<Boolean> protectionAfterCopy(String vm, int hour, boolean isRefused) {
        var at = Instant.EPOCH.plus(Duration.ofHours(hour));
        results =
                results.with(
                        new BackupJobs.JobAttempt(
                                "all",
                                1,
                                new JobResults.Step(new VmName(vm), JobResults.Kind.OFFSITE_COPY),
                                new BackupPlan.BackupAttempt(
                                        at,
                                        at,
                                        Optional.of("/backup/" + vm),
                                        "",
                                        false,
                                        Optional.of(isRefused))));
        return JobResults.latestDeletionCheck(List.of(results), TARGET)
                .flatMap(BackupPlan.BackupAttempt::deletionRefused);
    }

    @Test
    void oneServersRefusalDoesNotHideAnothersDeletion() {
        assertThat(protectionAfterCopy("db", 0, false)).contains(false);
        assertThat(protectionAfterCopy("web", 1, true)).contains(false);
        assertThat(protectionAfterCopy("db", 2, true)).contains(true);
    }

    @Test
    void checkEndsWithItsTargetOrWhenItsVmIsNoLongerCopied() {
        assertThat(protectionAfterCopy("deleted", 0, false)).contains(false);
        assertThat(protectionAfterCopy("web", 49, true)).contains(true);
        assertThat(JobResults.latestDeletionCheck(List.of(results.withoutDeletionChecks()), TARGET))
                .isEmpty();
    }
}
