package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.ServerLook;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Wires up the routes for status, events, metrics and health. */
public final class StatusFeature {
    private StatusFeature() {}

    /**
     * @param lease empty on a witness
     */
    public static Feature of(NodeContext node, JournalFeed feed, Optional<LeaseKeeper> lease) {
        var local =
                new MetricsResource.Local(
                        () -> node.hypervisor().map(ServerLook::lockstep).orElse(List.of()),
                        () -> lease.map(LeaseKeeper::renewals),
                        node.journal()::appends,
                        () ->
                                node.hypervisor()
                                        .map(server -> server.load().latest())
                                        .orElse(Map.of()));
        return new Feature(
                api -> resources(api, feed, local),
                node.hypervisor().stream()
                        .map(server ->
                                new PeriodicTask(
                                        "load",
                                        "measure the load",
                                        LoadHistory.INTERVAL,
                                        () -> LoadHistory.INTERVAL,
                                        server::sampleLoad))
                        .toList());
    }

    public static List<Resource> resources(
            ApiContext api, JournalFeed feed, MetricsResource.Local local) {
        return List.of(
                new OverviewResource(api),
                new ChangesResource(api),
                new EventResource(feed, api.limits()),
                new HealthResource(api),
                new LoadResource(api),
                new TaskResource(api),
                new MetricsResource(api, local));
    }
}
