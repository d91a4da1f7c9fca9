package dev.belay.feature.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cli.TestCli;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.BackupPlan;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.status.Concern;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.model.StoredBackup;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Every way in which a VM's backups stop without a failure must raise a concern. */
class BackupGapTest {
    private static final VmName WEB = new VmName("web");

    private final TestNode node = new TestNode();
    private final TestCli cli = new TestCli(node);
    private final FakeCluster cluster = node.cluster;

    @BeforeEach
    void backUpWeb() {
        cluster.clusterVersion = ClusterVersion.NEWEST;
        change("POST", "/api/v1/vms", "web", "prod");
        change("POST", "/api/v1/vms", "keeper", "prod");
        cli.output("backup target set nas /b --repository /r --credentials /c");
        cli.output("backup job set nightly --target nas --tag prod");
        for (var vm : List.of(WEB, new VmName("keeper"))) {
            var backup = new StoredBackup(FakeCluster.ALPHA, "/b/" + vm + "-1", "/", "", List.of());
            cluster.request(
                            Singletons.BACKUP_PLANS,
                            new BackupPlanInput.RecordBackup(vm, backup),
                            Optional.empty())
                    .toCompletableFuture()
                    .join();
            recordAttempt(vm, JobResults.Kind.BACKUP, false);
            recordAttempt(vm, JobResults.Kind.OFFSITE_COPY, false);
        }
        assertThat(titles()).isEmpty();
    }

    @AfterEach
    void close() {
        node.close();
    }

    private void change(String method, String path, String name, String tag) {
        var spec =
                "{name: %s, memoryMiB: 64, tags: [%s], disks: [{name: d, kind: mirrored, sizeMiB: 8}]}"
                        .formatted(name, tag);
        assertThat(node.send(method, path, "application/yaml", spec).status()).isBetween(200, 202);
    }

    private void recordAttempt(VmName vm, JobResults.Kind kind, boolean pruningFailed) {
        var attempt =
                new BackupPlan.BackupAttempt(
                        Instant.now(),
                        Instant.now(),
                        Optional.of("/b/" + vm + "-1"),
                        "On alpha",
                        pruningFailed,
                        Optional.empty());
        cluster.request(
                        Singletons.BACKUP_JOBS,
                        new BackupJobs.JobAttempt(
                                "nightly", 1, new JobResults.Step(vm, kind), attempt),
                        Optional.empty())
                .toCompletableFuture()
                .join();
    }

    private List<String> titles() {
        return BackupFeature.jobConcerns(cluster, cluster.backupHistory).stream()
                .map(Concern::title)
                .toList();
    }

    @Test
    void lostTagIsReportedThroughRenameUntilAcknowledged() {
        change("PUT", "/api/v1/vms/web", "web", "test");
        cli.output("vm stop web");
        cli.output("vm rename web shop");
        assertThat(titles()).containsExactly("The backup job nightly does not back up shop");

        cli.output("backup job acknowledge nightly");

        assertThat(titles()).isEmpty();
    }

    @Test
    void renameKeepsResults() {
        cli.output("vm stop web");
        cli.output("vm rename web shop");

        assertThat(cli.output("backup jobs")).containsPattern("shop .* OK");
        assertThat(titles()).isEmpty();
    }

    @Test
    void newVmWithOldNameIsNoLoss() {
        cli.output("vm delete web --force");
        change("POST", "/api/v1/vms", "web", "test");

        assertThat(titles()).isEmpty();
    }

    @Test
    void removedJobIsReportedUntilAnotherTakesOver() {
        cli.output("backup job remove nightly");
        assertThat(cli.err()).contains("No job backs up keeper, web");
        assertThat(titles())
                .containsExactly("The backup job nightly does not back up keeper and web");

        cli.output("backup job set all --target nas --all");

        assertThat(titles()).noneMatch(title -> title.contains("nightly"));
    }

    @Test
    void failedOffsitePruningIsReported() {
        recordAttempt(WEB, JobResults.Kind.OFFSITE_COPY, true);

        assertThat(titles())
                .containsExactly("The backup job nightly cannot remove old off-site copies");
    }

    @Test
    void removalOfLastBackupIsReported() {
        var id = cluster.backupHistory.owners().findByName(WEB).orElseThrow().id();
        cluster.request(
                        Singletons.BACKUP_PLANS,
                        new BackupPlanInput.RemoveBackup(WEB, id, "web-1", "/b/web-1"),
                        Optional.empty())
                .toCompletableFuture()
                .join();

        assertThat(titles()).containsExactly("The backup job nightly has no backup left of web");
    }
}
