package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.cluster.BackupOwner;
import dev.belay.http.FakeAdmin;
import dev.belay.model.ListedBackup;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.server.ServerDesk;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class BackupCatalogTest {
    private static final VmName WEB = new VmName("web");

    private static ServerDesk.BackupsListed snapshot(String folder) {
        return new ServerDesk.BackupsListed(
                List.of(
                        new ListedBackup(
                                folder,
                                "2026-12-23T03:00:00Z",
                                "snapshot",
                                Optional.of("pre"),
                                1,
                                Optional.empty(),
                                Optional.empty())));
    }

    @Test
    void twoSnapshotsWithOneNameAreSelectedOnlyByDirectory() {
        var admin = new FakeAdmin();
        var owner =
                new BackupOwner(
                        VmSpec.of(WEB, 64),
                        List.of("id"),
                        Optional.empty(),
                        List.of(),
                        Map.of(),
                        List.of());
        var all =
                new BackupCatalog(admin, admin)
                        .merge(
                                owner,
                                Map.of(
                                        FakeAdmin.ALPHA,
                                        snapshot("/s/web-1"),
                                        FakeAdmin.BETA,
                                        snapshot("/s/web-2")));

        assertThatThrownBy(() -> BackupCatalog.select(WEB, all, "pre"))
                .hasMessageContaining("has 2 snapshots");
        assertThat(BackupCatalog.select(WEB, all, "/s/web-2/").servers())
                .containsExactly(FakeAdmin.BETA);
    }
}
