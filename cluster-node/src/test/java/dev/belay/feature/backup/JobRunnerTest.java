package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class JobRunnerTest {
    private static final BackupAttempt VERIFIED = attempt(Optional.of("/backup"));
    private static final BackupAttempt NO_BACKUPS = attempt(Optional.of(""));
    private static final BackupAttempt FAILED = attempt(Optional.empty());

    private static BackupAttempt attempt(Optional<String> directory) {
        return new BackupAttempt(Instant.EPOCH, Instant.EPOCH, directory, "");
    }

    @Test
    void verificationFailsIfAnyServerFails() {
        assertThat(JobRunner.combine(List.of(VERIFIED, FAILED, VERIFIED))).contains(FAILED);
    }

    @Test
    void serverWithoutBackupsNeitherPassesNorFailsVerification() {
        assertThat(JobRunner.combine(List.of(VERIFIED, NO_BACKUPS))).contains(VERIFIED);
        assertThat(JobRunner.combine(List.of(NO_BACKUPS))).isEmpty();
    }
}
