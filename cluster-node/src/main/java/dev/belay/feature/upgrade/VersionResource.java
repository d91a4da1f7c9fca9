package dev.belay.feature.upgrade;

import dev.belay.admin.ClusterReader;
import dev.belay.entity.Reply;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /cluster/version}: which versions the cluster and its nodes have. */
public final class VersionResource implements Resource {
    private final ClusterReader reader;
    private final Upgrade upgrade;
    private final Supplier<Optional<String>> clusterId;
    private final Carrier carrier;

    public VersionResource(ApiContext api, Upgrade upgrade, Supplier<Optional<String>> clusterId) {
        this.reader = api.reader();
        this.upgrade = upgrade;
        this.clusterId = clusterId;
        this.carrier = api.carrier();
    }

    @Override
    public void register(RouteTable routes) {
        routes.on("showVersions", this::show);
        routes.on("finishUpdate", this::finish);
    }

    private CompletionStage<HttpResponse> show(HttpRequest request) {
        Query.of(request);
        return CompletableFuture.completedFuture(
                Answers.json(
                        200,
                        VersionView.of(upgrade.versions(), clusterId.get()),
                        Answers.current(reader.isCurrent())));
    }

    private CompletionStage<HttpResponse> finish(HttpRequest request) {
        Query.of(request);
        return carrier.carry(
                        new Carrier.Wish(
                                "finish update",
                                "/api/v1/cluster/version",
                                "Retrying is safe: finishing an update twice has no further effect",
                                true),
                        upgrade.finish(),
                        VersionResource::refused)
                .thenApply(
                        versions -> Answers.json(200, VersionView.of(versions, clusterId.get())));
    }

    private static Problem refused(Reply.Refused<Versions> refused) {
        return new Problem(
                Code.CONFLICT,
                Carrier.sentence(refused.message()),
                "Update and start these nodes first. GET /api/v1/cluster/version lists each node's version.");
    }
}
