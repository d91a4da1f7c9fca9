package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.admin.ServerQueries;
import dev.belay.backup.BackupDirectory;
import dev.belay.backup.BackupVerification;
import dev.belay.backup.LocalBackupStore;
import dev.belay.backup.TestBackups;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.AuditRecord;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.status.Concern;
import dev.belay.entity.Reply;
import dev.belay.http.FakeCluster;
import dev.belay.model.ListedBackup;
import dev.belay.model.ServerName;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerQueryHandler;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows damage from the backup storage to the alert. */
class DamageAlertTest {
    private static final VmName WEB = new VmName("web");

    private final FakeCluster cluster = new FakeCluster();
    private final Path target;
    private final BackupCatalog catalog = new BackupCatalog(cluster, new ListingServer(), cluster);
    private final DamageScanner scanner =
            new DamageScanner(cluster.backupHistory.owners(), catalog, () -> true);
    private boolean isServerUp = true;
    private List<ListedBackup> snapshotsElsewhere = List.of();

    /** Lists the real files in the target directory. */
    private final class ListingServer implements ServerQueries {
        @Override
        public List<ServerName> reachableServers() {
            return isServerUp ? List.of(FakeCluster.ALPHA) : List.of();
        }

        @Override
        @SuppressWarnings("unchecked")
        public <A> CompletionStage<A> ask(ServerName server, Query<A> query, Duration timeout) {
            return new LocalBackupStore()
                    .list(WEB, List.of("1"), List.of(target.toString()))
                    .thenApply(backups ->
                            (A)
                                    new ServerQueryHandler.BackupsListed(
                                            Stream.concat(
                                                            backups.stream(),
                                                            snapshotsElsewhere.stream())
                                                    .toList()));
        }

        @Override
        public CompletionStage<Reply<RemoteStreams>> openStream(
                ServerName server, Query<ServerQueryHandler.ChannelOpened> query) {
            return CompletableFuture.completedFuture(Reply.conflict("not supported"));
        }
    }

    DamageAlertTest(@TempDir Path target) {
        this.target = target;
    }

    @BeforeEach
    void damageBackup() throws IOException {
        cluster.clusterVersion = ClusterVersion.NEWEST;
        var audit = new AuditRecord(FakeCluster.START_TIME, "root", "", "", "");
        assertThat(cluster.request(WEB, new VmInput.Create(VmSpec.of(WEB, 64), true), audit))
                .isCompleted();
        save("web-1");
        scanner.poll();
        TestBackups.corrupt(target.resolve("web-1/root.qcow2"));
        assertThat(
                        BackupVerification.verify(
                                        new BackupDirectory(target.resolve("web-1")), _ -> {})
                                .problems())
                .isNotEmpty();
    }

    private void save(String name) throws IOException {
        new TestBackups(target).saveAndPrune(name, TestBackups.context("a", "1", "manual"), 0);
        var stored =
                new StoredBackup(
                        FakeCluster.ALPHA, target.resolve(name).toString(), "/", "", List.of());
        assertThat(
                        cluster.request(
                                Singletons.BACKUP_PLANS,
                                new BackupPlanInput.RecordBackup(WEB, stored),
                                Optional.empty()))
                .isCompleted();
    }

    private List<Concern> concerns() {
        return BackupFeature.damageConcerns(cluster.backupHistory.owners());
    }

    private List<Concern> concernsAfterListing() {
        var _ = catalog.list(cluster.backupHistory.owners().findByName(WEB).orElseThrow());
        return concerns();
    }

    @Test
    void alertOutlastsNewBackupAndSilentServerButNotRemoval() throws IOException {
        scanner.poll();
        assertThat(concerns()).as("before a scan is due").isEmpty();

        save("web-2");
        scanner.poll();
        assertThat(concerns())
                .singleElement()
                .satisfies(concern -> {
                    assertThat(concern.needsAttention()).isTrue();
                    assertThat(concern.explanation()).contains(target + "/web-1", "root.qcow2");
                });

        new BackupDirectory(target.resolve("web-1")).delete();
        isServerUp = false;
        assertThat(concernsAfterListing()).hasSize(1);
        isServerUp = true;
        assertThat(concernsAfterListing()).isEmpty();
    }

    @Test
    void damageIsRecordedOnlyOnceUpdateIsFinal() {
        cluster.clusterVersion = ClusterVersion.OLDEST;
        assertThat(concernsAfterListing()).isEmpty();

        cluster.clusterVersion = ClusterVersion.NEWEST;
        assertThat(concernsAfterListing()).hasSize(1);
    }

    @Test
    void alertOutlastsStorageThatLooksEmptyUntilTheNextBackup() throws IOException {
        assertThat(concernsAfterListing()).hasSize(1);

        new BackupDirectory(target.resolve("web-1")).delete();
        assertThat(concernsAfterListing()).hasSize(1);
        snapshotsElsewhere =
                List.of(
                        new ListedBackup(
                                "/snapshots/web-0",
                                "",
                                "",
                                Optional.of("before"),
                                1,
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty(),
                                Optional.empty()));
        assertThat(concernsAfterListing()).hasSize(1);

        save("web-2");
        assertThat(concernsAfterListing()).isEmpty();
    }

    @Test
    void vmLacksBackupWhileAllAreDamaged() throws IOException {
        var owners = cluster.backupHistory.owners();
        assertThat(concernsAfterListing()).hasSize(1);
        assertThat(owners.findByName(WEB).orElseThrow().hasOnlyDamagedBackups()).isTrue();

        save("web-2");

        assertThat(owners.findByName(WEB).orElseThrow().hasOnlyDamagedBackups()).isFalse();
        assertThat(owners.findByName(WEB).orElseThrow().damagedCount()).isOne();
    }
}
