package dev.belay.feature.activity;

import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import java.time.InstantSource;
import java.util.List;

/** Wires up the routes for tasks and the activity log, and the reports of this node's tasks. */
public final class ActivityFeature {
    private ActivityFeature() {}

    public static Feature of(NodeContext node, ActivityLog log) {
        var reporter =
                new TaskReporter(
                        node.settings().self().name(),
                        node.tasks(),
                        node.reader(),
                        node.entities(),
                        InstantSource.system());
        return new Feature(
                api -> resources(api, log),
                new PeriodicTask("tasks", "report the tasks", reporter::poll));
    }

    public static List<Resource> resources(ApiContext api, ActivityLog log) {
        return List.of(new TaskResource(api), new ActivityResource(api, log));
    }
}
