package dev.belay.feature.status;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.NodeReport;
import dev.belay.decision.server.ServerState;
import dev.belay.decision.status.Condition;
import dev.belay.decision.status.Forecast;
import dev.belay.decision.status.ObservedCluster;
import dev.belay.decision.status.ObservedNode;
import dev.belay.decision.status.Status;
import dev.belay.decision.status.WhatIf;
import dev.belay.feature.status.OverviewView.NodeLine;
import dev.belay.feature.status.OverviewView.VmLine;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.input.Fields;
import dev.belay.model.VmName;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** The cluster at one glance: how it is, what to do, and what would follow if a node died. */
final class OverviewResource implements Resource {
    /** Forecasts for more servers than these take too long to be part of each overview. */
    private static final int MOST_FORECASTS = 8;

    private final ClusterReader reader;

    /** However many pages are open, each change is summed up once. */
    private volatile Optional<Drawn> last = Optional.empty();

    /**
     * @param whole what Belay itself sees, as forecasts need all VMs
     */
    private record Drawn(
            ObservedCluster whole,
            ObservedCluster seen,
            List<String> urls,
            OverviewView overview) {}

    OverviewResource(ApiContext api) {
        this.reader = api.reader();
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("showOverview", this::show);
        routes.on("listConcerns", this::concerns);
        routes.onNamed("forecastLoss", this::whatIf);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        var whole = ClusterObserver.by(reader);
        var seen = caller.may().isForAllVms() ? whole : ClusterObserver.by(reader, caller);
        var urls = reader.nodes().stream().map(this::url).toList();
        var drawn =
                last.filter(before ->
                                before.whole().equals(whole)
                                        && before.seen().equals(seen)
                                        && before.urls().equals(urls))
                        .orElseGet(() ->
                                new Drawn(whole, seen, urls, draw(whole, seen, caller::mayAskFor)));
        last = Optional.of(drawn);
        return answer(seen, drawn.overview());
    }

    private HttpResponse concerns(HttpRequest request) {
        Query.of(request);
        var seen = ClusterObserver.by(reader, Caller.of(request));
        return answer(seen, Status.of(seen));
    }

    private HttpResponse whatIf(String name, HttpRequest request) {
        Query.of(request);
        var seen = ClusterObserver.by(reader);
        var node =
                seen.nodes().stream()
                        .filter(one -> one.name().value().equals(name))
                        .findFirst()
                        .orElseThrow(() ->
                                new ProblemException(
                                        Code.SERVER_NOT_FOUND,
                                        "There is no server or witness named '%s' in the cluster."
                                                .formatted(Fields.shown(name)),
                                        "List nodes: belay server list, or GET /api/v1/servers."));
        return answer(seen, dies(node, seen).only(Caller.of(request)::mayAskFor));
    }

    private Forecast dies(ObservedNode node, ObservedCluster seen) {
        return WhatIf.dies(node, seen, Instant.now());
    }

    private static HttpResponse answer(ObservedCluster seen, Object value) {
        return Answers.json(200, value, Answers.current(seen.isCurrent()));
    }

    private OverviewView draw(
            ObservedCluster whole, ObservedCluster seen, Predicate<VmName> theirs) {
        var conditions = seen.conditions();
        return new OverviewView(
                reader.readiness().node(),
                Status.of(seen, conditions),
                lines(whole, theirs),
                seen.vms().stream()
                        .map(vm ->
                                VmLine.of(
                                        vm,
                                        conditions.getOrDefault(
                                                vm.vm().spec().name(), Condition.OFF)))
                        .toList(),
                OverviewView.lately(seen.vms()));
    }

    private List<NodeLine> lines(ObservedCluster seen, Predicate<VmName> theirs) {
        boolean few =
                seen.nodes().stream().filter(ObservedNode::isServer).count() <= MOST_FORECASTS;
        return reader.nodes().stream()
                .sorted(Comparator.comparing(node -> node.name().value()))
                .map(node -> line(node, few ? forecast(node, seen, theirs) : Optional.empty()))
                .toList();
    }

    private Optional<String> forecast(
            NodeInfo node, ObservedCluster seen, Predicate<VmName> theirs) {
        return seen.nodes().stream()
                .filter(one -> one.name().equals(node.name()) && one.isServer())
                .filter(_ -> node.reachable() && seen.isCurrent())
                .findFirst()
                .map(one -> dies(one, seen).only(theirs).inShort());
    }

    private NodeLine line(NodeInfo node, Optional<String> ifItDies) {
        var live = node.server().flatMap(ServerState::live).filter(_ -> node.reachable());
        return new NodeLine(
                node.name(),
                node.role(),
                node.state(),
                url(node),
                live.map(server -> server.server().memoryMiB()),
                live.map(ServerState.Live::freeMiB),
                node.vms().size(),
                ifItDies);
    }

    private String url(NodeInfo node) {
        return node.api().isEmpty()
                ? reader.report(node.name()).map(NodeReport::console).orElse("")
                : node.api();
    }
}
