package dev.belay.feature.backup;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.BackupHistory;
import dev.belay.cluster.BackupOwners;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.backup.JobResults;
import dev.belay.decision.status.BackupDamageConcern;
import dev.belay.decision.status.BackupGapConcerns;
import dev.belay.decision.status.BackupJobConcerns;
import dev.belay.decision.status.Concern;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.feature.vm.BackupPins;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.http.TaskRegistry;
import dev.belay.os.PeriodicTask;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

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
        var trackedStarter = withTaskTracking(backupStarter, node.tasks());
        var backups = new RunningBackups();
        var scheduler =
                new BackupScheduler(
                        node.reader(),
                        node.entities(),
                        trackedStarter,
                        backups,
                        node.journal()::isLeader,
                        node.model().backupHistory()::mountPointOf,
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
        var jobRunners =
                Stream.of(JobResults.Kind.values())
                        .map(kind ->
                                new TargetRunners(
                                        node,
                                        target ->
                                                new JobRunner(
                                                        node,
                                                        trackedStarter,
                                                        backups,
                                                        kind,
                                                        target)))
                        .toList();
        var damageScanner =
                new DamageScanner(
                        history.owners(),
                        new BackupCatalog(node.reader(), node.servers(), node.entities()),
                        node.journal()::isLeader);
        node.statusSources()
                .addConcernSource(() ->
                        node.reader().isCaughtUp() ? damageConcerns(history.owners()) : List.of());
        node.statusSources().addConcernSource(() -> jobConcerns(node));
        node.statusSources()
                .addConcernSource(() ->
                        node.reader().isCaughtUp()
                                ? RestoreTestScheduler.concerns(
                                        node.reader(), history, Instant.now())
                                : List.of());
        return new Feature(
                api -> resources(api, backupStarter, history, snapshotRecorder),
                new PeriodicTask("daily-backups", "run scheduled backups", scheduler::poll)
                        .onClose(scheduler::close),
                new PeriodicTask(
                                "backup-jobs",
                                "run backup jobs",
                                () -> jobRunners.forEach(TargetRunners::poll))
                        .onClose(() -> jobRunners.forEach(TargetRunners::close)),
                damageScanner.task(),
                new RestoreTestScheduler(node).task(),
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
        return node.reader().isCaughtUp()
                ? jobConcerns(node.reader(), node.model().backupHistory())
                : List.of();
    }

    static List<Concern> jobConcerns(ClusterReader reader, BackupHistory history) {
        var jobs = reader.state(Singletons.BACKUP_JOBS);
        var vms = reader.vms();
        if (jobs.isPaused()) {
            return jobs.jobs().isEmpty() && reader.state(Singletons.BACKUP_PLANS).plans().isEmpty()
                    ? List.of()
                    : List.of(BackupGapConcerns.paused());
        }
        var allResults = history.jobs().all();
        var concerns = new ArrayList<>(BackupJobConcerns.of(jobs, allResults, vms, Instant.now()));
        if (reader.supports(ClusterFeature.BACKUP_LINEAGE)) {
            // Only now can they be acknowledged.
            concerns.addAll(BackupGapConcerns.ofGaps(history.gaps(jobs, vms)));
        }
        for (var results : allResults) {
            BackupGapConcerns.ofUnusedTag(results.job(), vms).ifPresent(concerns::add);
            var withoutBackup =
                    vms.stream()
                            .filter(results.job()::covers)
                            .map(VmState.Present::name)
                            .filter(vm ->
                                    results.attempts(
                                                            new JobResults.Step(
                                                                    vm, JobResults.Kind.BACKUP))
                                                    .lastSuccess()
                                                    .isPresent()
                                            && history.owners().lastBackupOf(vm).isEmpty())
                            .toList();
            BackupGapConcerns.ofRemovedBackups(results.job().name(), withoutBackup)
                    .ifPresent(concerns::add);
        }
        return concerns;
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
                new BackupTargetResource(api, history.jobs()),
                new BackupJobResource(api, history, catalog),
                new BackupInventoryResource(api, catalog, history.owners()),
                new BackupPinResource(new BackupPins(api)),
                snapshotResource,
                new RestoreTestResource(api, snapshotResource),
                new BackupFilesResource(api, snapshotResource),
                new RestoreResource(api, snapshotResource, history));
    }
}
