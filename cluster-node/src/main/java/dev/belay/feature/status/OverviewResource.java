package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.liveness.NodeReport;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.FailureForecaster;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.HealthSummary;
import dev.belay.decision.status.LogSize;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.VmCondition;
import dev.belay.feature.status.OverviewView.NodeSummary;
import dev.belay.feature.status.OverviewView.VmSummary;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Json;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.input.FieldReader;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import tools.jackson.databind.node.ObjectNode;

/**
 * Serves the cluster overview, the list of concerns (open problems), and forecasts of what would
 * happen if a node failed.
 */
final class OverviewResource implements Resource {
    /**
     * In larger clusters, the overview omits the forecasts, because computing them would take too
     * long.
     */
    private static final int MAX_SERVERS_FOR_FORECASTS = 8;

    private final ClusterReader reader;
    private final Supplier<Optional<LogSize>> logSize;

    /**
     * The last overview, cached so that it is not recomputed for every browser that shows the web
     * console.
     */
    private volatile Optional<CachedOverview> cache = Optional.empty();

    /**
     * An overview and the inputs from which it was computed. The inputs include {@code fullCluster}
     * because forecasts also depend on VMs that the caller may not access.
     */
    private record CachedOverview(
            ObservedCluster fullCluster,
            ObservedCluster visibleCluster,
            List<String> consoleUrls,
            OverviewView overview) {}

    OverviewResource(ApiContext api, Supplier<Optional<LogSize>> logSize) {
        this.logSize = logSize;
        this.reader = api.reader();
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("showOverview", this::showOverview);
        routes.on("listConcerns", this::listConcerns);
        routes.onWithPathParameter("forecastLoss", this::showForecast);
    }

    private HttpResponse showOverview(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var caller = Caller.of(request);
        var fullCluster = ClusterObserver.observe(reader);
        var visibleCluster =
                caller.permissions().isForAllVms()
                        ? fullCluster
                        : ClusterObserver.observe(reader, caller);
        var consoleUrls = reader.nodes().stream().map(this::consoleUrl).toList();
        var cacheEntry =
                cache.filter(cached ->
                                cached.fullCluster().equals(fullCluster)
                                        && cached.visibleCluster().equals(visibleCluster)
                                        && cached.consoleUrls().equals(consoleUrls))
                        .orElseGet(() ->
                                new CachedOverview(
                                        fullCluster,
                                        visibleCluster,
                                        consoleUrls,
                                        buildOverview(
                                                fullCluster, visibleCluster, caller::canAccess)));
        cache = Optional.of(cacheEntry);
        return respond(visibleCluster, cacheEntry.overview());
    }

    private HttpResponse listConcerns(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var cluster = ClusterObserver.observe(reader, Caller.of(request));
        var status = Json.MAPPER.<ObjectNode>valueToTree(HealthSummary.of(cluster));
        logSize.get().ifPresent(size -> status.putPOJO("log", size));
        return respond(cluster, status);
    }

    private HttpResponse showForecast(String nodeName, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var cluster = ClusterObserver.observe(reader);
        var node =
                cluster.nodes().stream()
                        .filter(candidate -> candidate.name().value().equals(nodeName))
                        .findFirst()
                        .orElseThrow(() ->
                                new ProblemException(
                                        Code.SERVER_NOT_FOUND,
                                        "There is no server or witness named '%s' in the cluster."
                                                .formatted(FieldReader.toDisplayText(nodeName)),
                                        "List nodes: belay server list, or GET /api/v1/servers."));
        return respond(cluster, forecastLossOf(node, cluster, Caller.of(request)::canAccess));
    }

    private Forecast forecastLossOf(
            ObservedNode node, ObservedCluster cluster, Predicate<VmName> canAccess) {
        return FailureForecaster.forecast(node, cluster, Instant.now(), canAccess);
    }

    private static HttpResponse respond(ObservedCluster cluster, Object value) {
        return Responses.json(200, value, Responses.freshnessHeader(cluster.isCurrent()));
    }

    private OverviewView buildOverview(
            ObservedCluster fullCluster,
            ObservedCluster visibleCluster,
            Predicate<VmName> canAccess) {
        var conditions = visibleCluster.vmConditions();
        return new OverviewView(
                reader.readiness().node(),
                HealthSummary.of(visibleCluster, conditions),
                nodeSummaries(fullCluster, canAccess),
                visibleCluster.vms().stream()
                        .map(vmState ->
                                VmSummary.of(
                                        vmState,
                                        conditions.getOrDefault(vmState.name(), VmCondition.OFF)))
                        .toList(),
                OverviewView.recentFailovers(visibleCluster.vms()));
    }

    private List<NodeSummary> nodeSummaries(ObservedCluster cluster, Predicate<VmName> canAccess) {
        boolean includeForecasts =
                cluster.nodes().stream().filter(ObservedNode::isServer).count()
                        <= MAX_SERVERS_FOR_FORECASTS;
        return reader.nodes().stream()
                .sorted(Comparator.comparing(node -> node.name().value()))
                .map(node ->
                        nodeSummary(
                                node,
                                includeForecasts
                                        ? forecastSummary(node, cluster, canAccess)
                                        : Optional.empty()))
                .toList();
    }

    private Optional<String> forecastSummary(
            NodeInfo node, ObservedCluster cluster, Predicate<VmName> canAccess) {
        return cluster.nodes().stream()
                .filter(candidate -> candidate.name().equals(node.name()) && candidate.isServer())
                .filter(_ -> node.reachable() && cluster.isCurrent())
                .findFirst()
                .map(candidate -> forecastLossOf(candidate, cluster, canAccess).shortSummary());
    }

    private NodeSummary nodeSummary(NodeInfo node, Optional<String> failureForecast) {
        var liveServer = node.server().flatMap(ServerState::asLive).filter(_ -> node.reachable());
        return new NodeSummary(
                node.name(),
                node.role(),
                node.state(),
                consoleUrl(node),
                liveServer.map(live -> live.server().memoryMiB()),
                liveServer.map(ServerState.Live::freeMiB),
                node.vms().size(),
                failureForecast,
                node.voter(),
                node.reachable());
    }

    private String consoleUrl(NodeInfo node) {
        return node.apiUrl().isEmpty()
                ? reader.latestReportOf(node.name()).map(NodeReport::consoleUrl).orElse("")
                : node.apiUrl();
    }
}
