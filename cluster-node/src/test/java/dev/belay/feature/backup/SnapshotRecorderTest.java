package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.BackupOwners;
import dev.belay.decision.VmInput;
import dev.belay.http.Caller;
import dev.belay.http.FakeCluster;
import dev.belay.job.ProgressLine;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.Test;

class SnapshotRecorderTest {
    private static final VmName WEB = new VmName("web");
    private final FakeCluster cluster = new FakeCluster();
    private final BackupOwners owners = cluster.backupHistory.owners();

    /** Simulates a node restart by creating a second recorder. */
    @Test
    void pendingSnapshotFailsAfterNodeRestart() {
        var createCommand = new VmInput.Create(VmSpec.of(WEB, 64), false);
        assertThat(cluster.request(WEB, createCommand, Caller.ROOT.auditRecord(createCommand)))
                .isCompleted();
        var recorder = new SnapshotRecorder(cluster, cluster, owners, FakeCluster.ALPHA);
        var _ =
                recorder.takeSnapshot(
                        owners.findByName(WEB).orElseThrow(),
                        "pre",
                        () -> Source.<ProgressLine>never());

        recorder.finalizeAbandonedSnapshots(true);
        assertThat(owners.pendingSnapshots()).hasSize(1);

        new SnapshotRecorder(cluster, cluster, owners, FakeCluster.ALPHA)
                .finalizeAbandonedSnapshots(false);
        assertThat(owners.findByName(WEB).orElseThrow().snapshots().getFirst().error())
                .contains("alpha", "restarted");
    }
}
