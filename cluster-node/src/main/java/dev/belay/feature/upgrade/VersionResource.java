package dev.belay.feature.upgrade;

import dev.belay.http.ApiContext;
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
    static final String FINISH_OPERATION = "finishUpdate";

    @Override
    public void register(RouteTable routes) {
        routes.on("showVersions", this::showVersions);
        routes.on(FINISH_OPERATION, this::finishUpgrade);
    }

    private HttpResponse showVersions(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(VersionView.of(upgradeService.upgradeStatus(), clusterId.get()));
    }

    private HttpResponse finishUpgrade(HttpRequest request) {
        var confirmedOff =
                QueryParameters.parseAndValidate(request, "off")
                        .text("off")
                        .map(VersionResource::parseNodes)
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
                                ReplyAwaiter.asConflict(
                                        "Update and start these nodes first. GET /api/v1/cluster/version lists each node's version."));
        api.tasks().recordDone(request, "Finish the update", Optional.empty());
        return Responses.json(200, VersionView.of(upgradeStatus, clusterId.get()));
    }

    private static Set<ServerName> parseNodes(String names) {
        try {
            return Stream.of(names.split(",", -1)).map(ServerName::new).collect(Collectors.toSet());
        } catch (IllegalArgumentException _) {
            throw ProblemException.invalidParameter(
                    "Parameter 'off' must be node names, but is '%s'."
                            .formatted(QueryParameters.toDisplayText(names)),
                    "Separate the names with commas, as in alpha,bravo.");
        }
    }
}
