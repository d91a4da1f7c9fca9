package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.ClusterVersion;
import dev.belay.decision.VmInput;
import dev.belay.http.Caller;
import dev.belay.http.FakeAdmin;
import dev.belay.job.Progress;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import org.apache.pekko.stream.javadsl.Source;
import org.junit.jupiter.api.Test;

class SnapshotRecorderTest {
    private static final VmName WEB = new VmName("web");
    private final FakeAdmin admin = new FakeAdmin();
    private final BackupOwners owners = admin.history.owners();

    @Test
    void aPendingSnapshotFailsOnceItsNodeHasRestarted() {
        admin.version = ClusterVersion.NEWEST;
        var create = new VmInput.Create(VmSpec.of(WEB, 64), false);
        assertThat(admin.request(WEB, create, Caller.ROOT.asks(create))).isCompleted();
        var recorder = new SnapshotRecorder(admin, admin, owners, FakeAdmin.ALPHA);
        var _ = recorder.take(owners.of(WEB).orElseThrow(), "pre", () -> Source.<Progress>never());

        recorder.endAbandoned(true);
        assertThat(owners.pendingSnapshots()).hasSize(1);

        new SnapshotRecorder(admin, admin, owners, FakeAdmin.ALPHA).endAbandoned(false);
        assertThat(owners.of(WEB).orElseThrow().snapshots().getFirst().error())
                .contains("alpha", "restarted");
    }
}
