package dev.belay.feature.status;

import dev.belay.cluster.JournalFeed;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.decision.status.LogSize;
import dev.belay.feature.Feature;
import dev.belay.feature.NodeContext;
import dev.belay.http.ApiContext;
import dev.belay.http.Resource;
import dev.belay.os.PeriodicTask;
import dev.belay.replica.LoadHistory;
import dev.belay.replica.ServerInspector;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Wires up the routes for status, events, metrics and health, and the task that samples the
 * server's load.
 */
public final class StatusFeature {
    private StatusFeature() {}

    /**
     * Creates the feature.
     *
     * @param leaseRenewer empty on a witness
     */
    public static Feature of(
            NodeContext node,
            JournalFeed feed,
            Optional<LeaseRenewer> leaseRenewer,
            Supplier<Optional<LogSize>> logSize) {
        var localMetrics =
                new MetricsResource.LocalMetrics(
                        () ->
                                node.inspector()
                                        .map(ServerInspector::lockstepStatistics)
                                        .orElse(List.of()),
                        () -> leaseRenewer.map(LeaseRenewer::renewalLatency),
                        node.journal()::appendLatency,
                        logSize,
                        () ->
                                node.inspector()
                                        .map(inspector -> inspector.loadHistory().latestSamples())
                                        .orElse(Map.of()),
                        node.model().backupHistory()::currentRestoreTests,
                        node.statusSources()::standbyOf);
        return new Feature(
                api -> resources(api, feed, localMetrics),
                node.inspector().stream()
                        .flatMap(inspector ->
                                Stream.of(
                                        new PeriodicTask(
                                                "load",
                                                "measure the load",
                                                LoadHistory.SAMPLE_INTERVAL,
                                                () -> LoadHistory.SAMPLE_INTERVAL,
                                                inspector::sampleLoad),
                                        new LoadCopier(node, inspector.loadHistory()).task()))
                        .toList());
    }

    public static List<Resource> resources(
            ApiContext api, JournalFeed feed, MetricsResource.LocalMetrics localMetrics) {
        return List.of(
                new OverviewResource(api, localMetrics.logSize()),
                new ChangesResource(api),
                new EventResource(feed, api.limits()),
                new HealthResource(api),
                new UsageHistoryResource(api),
                new MetricsResource(api, localMetrics));
    }
}
