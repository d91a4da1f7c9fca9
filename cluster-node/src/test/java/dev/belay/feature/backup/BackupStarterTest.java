package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.TestBackups;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.DiskHistory;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.http.FakeCluster;
import dev.belay.model.BackupContext;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class BackupStarterTest {
    private static BackupJob doubtfulJobAt(int clusterVersion) {
        var cluster = new FakeCluster();
        cluster.clusterVersion = clusterVersion;
        return BackupStarter.jobFor(
                cluster,
                new BackupParameters("/backup/web-1", TestBackups.SPEC, 7, Set.of()),
                new BackupJob.OfflineDisks(
                        FakeCluster.ALPHA, VmSpec.of(new VmName("web"), 64), DiskHistory.HAS_RUN),
                Optional.of(TestBackups.context("a", "1", "manual")),
                Optional.of("the copies differ"));
    }

    @Test
    void serverLearnsOfDoubt() {
        var job = doubtfulJobAt(ClusterVersion.NEWEST);

        assertThat(job.context().flatMap(BackupContext::sourceDoubt)).contains("the copies differ");
        assertThat(job.parameters().keepCount()).isEqualTo(7);
    }

    @Test
    void doubtfulBackupPrunesNothingDuringUpdate() {
        var job = doubtfulJobAt(ClusterVersion.OLDEST);

        assertThat(job.context().flatMap(BackupContext::sourceDoubt)).isEmpty();
        assertThat(job.parameters().keepCount()).isZero();
    }
}
