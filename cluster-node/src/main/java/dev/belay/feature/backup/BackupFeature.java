package dev.belay.feature.backup;

import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.status.BackupDamageConcern;
import dev.belay.decision.status.BackupJobConcerns;
import dev.belay.decision.status.Concern;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.feature.vm.BackupPins;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.http.TaskRegistry;
import dev.belay.os.PeriodicTask;
import java.time.Clock;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** Wires up manual and scheduled backups. */
public final class BackupFeature {
    private BackupFeature() {}

    public static Feature of(NodeContext node) {
        var backupStarter =
                new BackupStarter(
                        node.reader(),
                        node.entities(),
                        node.servers(),
                        node.model().backupHistory(),
                        node.system());
        var scheduler =
                new BackupScheduler(
                        node.reader(),
                        node.entities(),
                        withTaskTracking(backupStarter, node.tasks()),
                        node.journal()::isLeader,
                        node.system(),
                        Clock.systemUTC());
        var history = node.model().backupHistory();
        var snapshotRecorder =
                new SnapshotRecorder(
                        node.reader(),
                        node.entities(),
                        history.owners(),
                        node.settings().self().name());
        var removalGuard = new LockingBackupRemovalGuard(node.reader(), node.entities());
        node.inspector().ifPresent(inspector -> inspector.backups().setRemovalGuard(removalGuard));
        var jobBackups =
                new JobRunner(
                        node,
                        withTaskTracking(backupStarter, node.tasks()),
                        JobResults.Kind.BACKUP);
        var offsiteCopies = new JobRunner(node, backupStarter, JobResults.Kind.OFFSITE_COPY);
        var verifications = new JobRunner(node, backupStarter, JobResults.Kind.VERIFICATION);
        var damageScanner =
                new DamageScanner(
                        history.owners(),
                        new BackupCatalog(node.reader(), node.servers(), node.entities()),
                        node.journal()::isLeader);
        node.statusSources()
                .addConcernSource(() ->
                        node.reader().isCaughtUp() ? damageConcerns(history.owners()) : List.of());
        node.statusSources().addConcernSource(() -> jobConcerns(node));
        return new Feature(
                api -> resources(api, backupStarter, history, snapshotRecorder),
                new PeriodicTask(
                        "daily-backups",
                        "run scheduled backups",
                        () -> {
                            scheduler.poll();
                            jobBackups.poll();
                        }),
                new PeriodicTask("offsite-copies", "copy backups off site", offsiteCopies::poll),
                new PeriodicTask("backup-verifications", "verify backups", verifications::poll),
                damageScanner.task(),
                new BackupReconciler(node, snapshotRecorder).task());
    }

    static List<Concern> damageConcerns(BackupOwners owners) {
        return owners.ownersWithDamage().stream()
                .map(owner ->
                        BackupDamageConcern.of(
                                owner.vm(),
                                owner.id(),
                                owner.deletedAt().isPresent(),
                                owner.damage()))
                .toList();
    }

    /** A node that lags behind would report results that are long outdated. */
    private static List<Concern> jobConcerns(NodeContext node) {
        var results = node.model().backupHistory().jobs().all();
        return results.isEmpty() || !node.reader().isCaughtUp()
                ? List.of()
                : BackupJobConcerns.of(
                        node.reader().state(Singletons.BACKUP_JOBS),
                        results,
                        node.reader().vms(),
                        Instant.now());
    }

    private static BackupService withTaskTracking(BackupService backupService, TaskRegistry tasks) {
        return (vmState, parameters, options) -> {
            var name = vmState.name();
            var title = "Scheduled backup of " + name;
            return backupService
                    .start(vmState, parameters, options)
                    .thenApply(startReply ->
                            startReply.map(progress ->
                                    tasks.track("backUpVm", title, Optional.of(name), progress)));
        };
    }

    public static List<Resource> resources(
            ApiContext api,
            BackupService backupService,
            BackupHistory history,
            SnapshotRecorder snapshotRecorder) {
        var backupResource = new BackupResource(api, backupService);
        var catalog = new BackupCatalog(api.reader(), api.servers(), api.entities());
        var snapshotResource =
                new SnapshotResource(
                        api, backupResource, catalog, history.owners(), snapshotRecorder);
        return List.of(
                backupResource,
                new BackupPlanResource(api, history.owners()),
                new BackupJobResource(api, history),
                new BackupInventoryResource(api, catalog, history.owners()),
                new BackupPinResource(new BackupPins(api)),
                snapshotResource,
                new RestoreResource(api, snapshotResource, history));
    }
}
