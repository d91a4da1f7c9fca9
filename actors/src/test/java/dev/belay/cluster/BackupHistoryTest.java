package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Samples;
import dev.belay.decision.backup.BackupPlan.BackupTry;
import dev.belay.decision.backup.BackupPlanEvent;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.model.BackupContext;
import dev.belay.model.BackupOptions;
import dev.belay.model.Desired;
import java.time.Instant;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BackupHistoryTest {
    private static final Instant CREATED = Instant.parse("2026-12-23T03:00:00Z");
    private final BackupHistory history = new BackupHistory();

    private void create(long offset) {
        history.apply(
                new JournalFeed.Entry(
                        offset,
                        "vm",
                        offset,
                        new VmEvent.VmCreated(CREATED, Samples.SPEC, Desired.RUNNING)));
    }

    private BackupContext context(String target, BackupOptions options) {
        return history.of(Samples.SPEC, target + "/new", options).orElseThrow();
    }

    /** Stored backups carry these IDs. */
    @Test
    void theDerivationOfIdsNeverChanges() {
        create(7);
        var context = context("/b", BackupOptions.DAILY);
        assertThat(context.clusterId()).isEqualTo("22cd061e-a75b-30d5-ab09-261e4613bf8e");
        assertThat(context.vmId()).isEqualTo("c2698151-696b-30bc-add7-875325ec44bf");
    }

    @Test
    void scheduledBackupsBelongToOneVmTargetAndSeries() {
        create(7);
        history.apply(
                new JournalFeed.Entry(
                        8,
                        "backups",
                        1,
                        new BackupPlanEvent.BackupTried(
                                CREATED,
                                Samples.SPEC.name(),
                                new BackupTry(CREATED, CREATED, Optional.of("/b/old"), ""))));
        var first = context("/b", BackupOptions.DAILY);
        assertThat(first.recorded()).containsExactly("old");
        assertThat(context("/other", BackupOptions.DAILY).recorded()).isEmpty();
        assertThat(context("/b", new BackupOptions("manual", false)).recorded()).isEmpty();

        create(9);
        var second = context("/b", BackupOptions.DAILY);
        assertThat(second.recorded()).isEmpty();
        assertThat(second.clusterId()).isEqualTo(first.clusterId());
        assertThat(second.vmId()).isNotEqualTo(first.vmId());
    }
}
