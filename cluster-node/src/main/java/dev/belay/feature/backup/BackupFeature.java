package dev.belay.feature.backup;

import dev.belay.cluster.BackupHistory;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.feature.vm.BackupPins;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.http.Tasks;
import dev.belay.os.PeriodicTask;
import java.time.Clock;
import java.util.List;
import java.util.Optional;

/** Wires up manual and scheduled backups. */
public final class BackupFeature {
    private BackupFeature() {}

    public static Feature of(NodeContext node) {
        var starter =
                new BackupStarter(
                        node.reader(),
                        node.entities(),
                        node.servers(),
                        node.model().backupHistory(),
                        node.system());
        var daily =
                new DailyBackups(
                        node.reader(),
                        node.entities(),
                        tracked(starter, node.tasks()),
                        node.journal()::isLeader,
                        node.system(),
                        Clock.systemUTC());
        var history = node.model().backupHistory();
        var recorder =
                new SnapshotRecorder(
                        node.reader(),
                        node.entities(),
                        history.owners(),
                        node.settings().self().name());
        var guard = new ClusterRemovalGuard(node.reader(), node.entities());
        node.hypervisor().ifPresent(server -> server.backups().guardWith(guard));
        return new Feature(
                api -> resources(api, starter, history, recorder),
                new PeriodicTask("daily-backups", "run scheduled backups", daily::look),
                new BackupReconciler(node, recorder).task());
    }

    private static Backups tracked(Backups backups, Tasks tasks) {
        return (vm, order, options) -> {
            var name = vm.vm().spec().name();
            var title = "Scheduled backup of " + name;
            return backups.start(vm, order, options)
                    .thenApply(begun ->
                            begun.map(lines ->
                                    tasks.track("backUpVm", title, Optional.of(name), lines)));
        };
    }

    public static List<Resource> resources(
            ApiContext api, Backups backups, BackupHistory history, SnapshotRecorder recorder) {
        var starting = new BackupResource(api, backups);
        var catalog = new BackupCatalog(api.reader(), api.servers());
        var snapshots = new SnapshotResource(api, starting, catalog, history.owners(), recorder);
        return List.of(
                starting,
                new BackupPlanResource(api, history.owners()),
                new BackupPinResource(new BackupPins(api)),
                snapshots,
                new RestoreResource(api, snapshots, history));
    }
}
