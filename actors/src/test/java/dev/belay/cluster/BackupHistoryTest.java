package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Samples;
import dev.belay.decision.backup.BackupPlan.BackupAttempt;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.DesiredState;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BackupHistoryTest {
    private static final Instant CREATED_AT = Instant.parse("2026-12-23T03:00:00Z");
    private final BackupHistory history = new BackupHistory();

    private void createVm(long journalOffset) {
        history.apply(
                new JournalFeed.Entry(
                        journalOffset,
                        "vm",
                        journalOffset,
                        new VmEvent.VmCreated(CREATED_AT, Samples.SPEC, DesiredState.RUNNING)));
    }

    private BackupContext backupContext(String targetDirectory, BackupOptions options) {
        return history.contextFor(Samples.SPEC, targetDirectory + "/new", options).orElseThrow();
    }

    /** These IDs must never change, because existing backups contain them. */
    @Test
    void clusterIdAndVmIdAreStable() {
        createVm(7);
        var context = backupContext("/b", BackupOptions.DAILY);
        assertThat(context.clusterId()).isEqualTo("22cd061e-a75b-30d5-ab09-261e4613bf8e");
        assertThat(context.vmId()).isEqualTo("c2698151-696b-30bc-add7-875325ec44bf");
    }

    @Test
    void keepsSeparateHistoryForEachVmTargetAndSeries() {
        createVm(7);
        history.apply(
                new JournalFeed.Entry(
                        8,
                        "backups",
                        1,
                        new BackupPlanEvent.BackupAttempted(
                                CREATED_AT,
                                Samples.SPEC.name(),
                                new BackupAttempt(
                                        CREATED_AT, CREATED_AT, Optional.of("/b/old"), ""))));
        var original = backupContext("/b", BackupOptions.DAILY);
        assertThat(original.recordedBackupNames()).containsExactly("old");
        assertThat(backupContext("/other", BackupOptions.DAILY).recordedBackupNames()).isEmpty();
        assertThat(backupContext("/b", new BackupOptions("manual", false)).recordedBackupNames())
                .isEmpty();

        createVm(9);
        var recreated = backupContext("/b", BackupOptions.DAILY);
        assertThat(recreated.recordedBackupNames()).isEmpty();
        assertThat(recreated.clusterId()).isEqualTo(original.clusterId());
        assertThat(recreated.vmId()).isNotEqualTo(original.vmId());
    }
}
