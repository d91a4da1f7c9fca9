package dev.belay.feature.backup;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.time.Clock;
import java.util.List;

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
                        starter,
                        node.journal()::isLeader,
                        node.system(),
                        Clock.systemUTC());
        return new Feature(
                api -> resources(api, starter),
                new PeriodicTask("daily-backups", "run scheduled backups", daily::look));
    }

    public static List<Resource> resources(ApiContext api, Backups backups) {
        return List.of(new BackupResource(api, backups), new BackupPlanResource(api));
    }
}
