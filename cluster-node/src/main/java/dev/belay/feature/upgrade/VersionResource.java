package dev.belay.feature.upgrade;

import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Carrier;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.util.Optional;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /cluster/version}: which versions the cluster and its nodes have. */
record VersionResource(ApiContext api, Upgrade upgrade, Supplier<Optional<String>> clusterId)
        implements Resource {

    @Override
    public void register(RouteTable routes) {
        routes.on("showVersions", this::show);
        routes.on("finishUpdate", this::finish);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        return api.show(VersionView.of(upgrade.versions(), clusterId.get()));
    }

    private HttpResponse finish(HttpRequest request) {
        Query.of(request);
        var versions =
                api.carrier()
                        .carry(
                                new Carrier.Wish(
                                        "finish update",
                                        "/api/v1/cluster/version",
                                        "Retrying is safe: finishing an update twice has no further effect",
                                        true),
                                upgrade.finish(),
                                Carrier.conflict(
                                        "Update and start these nodes first. GET /api/v1/cluster/version lists each node's version."));
        return Answers.json(200, VersionView.of(versions, clusterId.get()));
    }
}
