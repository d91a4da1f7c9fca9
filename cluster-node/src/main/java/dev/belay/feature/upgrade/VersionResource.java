package dev.belay.feature.upgrade;

import dev.belay.admin.NodeInfo;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /cluster/version}. Clients can read the versions of the cluster and its nodes, and
 * can finish a rolling upgrade ("update" in the API) by raising the cluster version.
 */
record VersionResource(
        ApiContext api, UpgradeService upgradeService, Supplier<Optional<String>> clusterId)
        implements Resource {

    @Override
    public void register(RouteTable routes) {
        routes.on("showVersions", this::showVersions);
        routes.on("finishUpdate", this::finishUpgrade);
    }

    private HttpResponse showVersions(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(VersionView.of(upgradeService.upgradeStatus(), clusterId.get()));
    }

    private HttpResponse finishUpgrade(HttpRequest request) {
        var confirmedOff =
                QueryParameters.parseAndValidate(request, "off")
                        .text("off")
                        .map(this::parseNodes)
                        .orElse(Set.of());
        var upgradeStatus =
                api.replyAwaiter()
                        .await(
                                new ReplyAwaiter.RequestInfo(
                                        "finish update",
                                        "/api/v1/cluster/version",
                                        "Retrying is safe: finishing an update twice has no further effect",
                                        true),
                                upgradeService.finishUpgrade(confirmedOff),
                                this::describeRefusal);
        api.tasks().recordDone(request, "Finish the update", Optional.empty());
        return Responses.json(200, VersionView.of(upgradeStatus, clusterId.get()));
    }

    private Problem describeRefusal(Reply.Refused<UpgradeStatus> refusal) {
        return api.reader()
                .exclusion()
                .map(concern ->
                        new Problem(Problem.Code.CONFLICT, concern.explanation(), concern.remedy()))
                .orElseGet(() ->
                        new Problem(
                                Problem.Code.CONFLICT,
                                ReplyAwaiter.asSentence(refusal.message()),
                                "Update and start these nodes first. GET /api/v1/cluster/version lists each node's version."));
    }

    private Set<ServerName> parseNodes(String names) {
        var nodes = api.reader().nodes().stream().map(NodeInfo::name).toList();
        return Stream.of(names.split(",", -1))
                .map(name ->
                        nodes.stream()
                                .filter(node -> node.value().equals(name))
                                .findFirst()
                                .orElseThrow(() ->
                                        ProblemException.invalidParameter(
                                                "The cluster has no node named '%s'. Nothing was changed."
                                                        .formatted(
                                                                QueryParameters.toDisplayText(
                                                                        name)),
                                                nodes.stream()
                                                        .map(ServerName::value)
                                                        .sorted()
                                                        .collect(
                                                                Collectors.joining(
                                                                        ", ",
                                                                        "Its nodes are ",
                                                                        ".")))))
                .collect(Collectors.toSet());
    }
}
