package dev.belay.http;

import dev.belay.admin.Admin;
import dev.belay.admin.Admin.NodeInfo;
import dev.belay.cluster.NodeReport;
import dev.belay.decision.overview.Condition;
import dev.belay.decision.overview.Forecast;
import dev.belay.decision.overview.Seen;
import dev.belay.decision.overview.SeenNode;
import dev.belay.decision.overview.Status;
import dev.belay.decision.overview.WhatIf;
import dev.belay.decision.server.ServerState;
import dev.belay.http.OverviewView.NodeLine;
import dev.belay.http.OverviewView.VmLine;
import dev.belay.http.Problem.Code;
import dev.belay.model.VmName;
import java.time.Clock;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** The cluster at one glance: how it is, what to do, and what would follow if a node died. */
final class OverviewResource {
    /** Forecasts for more servers than these take too long to be part of each overview. */
    private static final int MOST_FORECASTS = 8;

    private final Admin admin;
    private final Clock clock;

    /** However many pages are open, each change is summed up once. */
    private volatile Optional<Drawn> last = Optional.empty();

    /**
     * @param whole what Belay itself sees, as forecasts need all VMs
     */
    private record Drawn(Seen whole, Seen seen, List<String> urls, OverviewView overview) {}

    OverviewResource(Admin admin, Clock clock) {
        this.admin = admin;
        this.clock = clock;
    }

    CompletionStage<HttpResponse> show(HttpRequest request) {
        Query.of(request);
        var caller = Caller.of(request);
        var whole = SeenCluster.by(admin);
        var seen = caller.may().isForAllVms() ? whole : SeenCluster.by(admin, caller);
        var urls = admin.nodes().stream().map(this::url).toList();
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

    CompletionStage<HttpResponse> concerns(HttpRequest request) {
        Query.of(request);
        var seen = SeenCluster.by(admin, Caller.of(request));
        return answer(seen, Status.of(seen));
    }

    CompletionStage<HttpResponse> whatIf(String name, HttpRequest request) {
        Query.of(request);
        var seen = SeenCluster.by(admin);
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

    /** Sends a test to everybody whom this node would alert. */
    CompletionStage<HttpResponse> testAlerts(HttpRequest request) {
        Query.of(request);
        return admin.testAlerts().thenApply(tried -> Answers.json(200, tried));
    }

    private Forecast dies(SeenNode node, Seen seen) {
        return WhatIf.dies(node, seen, clock.instant());
    }

    private static CompletionStage<HttpResponse> answer(Seen seen, Object value) {
        return CompletableFuture.completedFuture(
                Answers.json(200, value, Answers.current(seen.isCurrent())));
    }

    private OverviewView draw(Seen whole, Seen seen, Predicate<VmName> theirs) {
        var conditions = seen.conditions();
        return new OverviewView(
                admin.readiness().node(),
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

    private List<NodeLine> lines(Seen seen, Predicate<VmName> theirs) {
        boolean few = seen.nodes().stream().filter(SeenNode::isServer).count() <= MOST_FORECASTS;
        return admin.nodes().stream()
                .sorted(Comparator.comparing(node -> node.name().value()))
                .map(node -> line(node, few ? forecast(node, seen, theirs) : Optional.empty()))
                .toList();
    }

    private Optional<String> forecast(NodeInfo node, Seen seen, Predicate<VmName> theirs) {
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
                ? admin.report(node.name()).map(NodeReport::console).orElse("")
                : node.api();
    }
}
