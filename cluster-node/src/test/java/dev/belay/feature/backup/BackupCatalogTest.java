package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.BackupOwner;
import dev.belay.http.FakeCluster;
import dev.belay.model.ListedBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.server.ServerQueryHandler;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BackupCatalogTest {
    private static final VmName WEB = new VmName("web");

    /** Returns a server's reply that lists one snapshot, named "pre". */
    private static ServerQueryHandler.BackupsListed listingWithSnapshot(String directory) {
        return new ServerQueryHandler.BackupsListed(
                List.of(
                        new ListedBackup(
                                directory,
                                "2026-12-23T03:00:00Z",
                                "snapshot",
                                Optional.of("pre"),
                                1,
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty())));
    }

    @Test
    void requiresDirectoryWhenSnapshotNameIsAmbiguous() {
        var cluster = new FakeCluster();
        var owner =
                new BackupOwner(
                        VmSpec.of(WEB, 64),
                        List.of("id"),
                        Optional.empty(),
                        List.of(),
                        Map.of(),
                        List.of(),
                        List.of());
        var backups =
                new BackupCatalog(cluster, cluster, cluster)
                        .merge(
                                owner,
                                Map.of(
                                        FakeCluster.ALPHA,
                                        listingWithSnapshot("/s/web-1"),
                                        FakeCluster.BETA,
                                        listingWithSnapshot("/s/web-2")));

        assertThatThrownBy(() -> BackupCatalog.requireSingleMatch(WEB, backups, "pre"))
                .hasMessageContaining("has 2 snapshots");
        assertThat(BackupCatalog.requireSingleMatch(WEB, backups, "/s/web-2/").servers())
                .containsExactly(FakeCluster.BETA);
    }
}
