package dev.belay.feature.upgrade;

import dev.belay.admin.Admin;
import dev.belay.admin.Admin.Outcome;
import dev.belay.http.Answers;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.Query;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /cluster/version}: which versions the cluster and its nodes have. */
public final class VersionResource {
    private final Admin admin;
    private final Carrier carrier;

    public VersionResource(Admin admin, Duration patience) {
        this.admin = admin;
        this.carrier = new Carrier(patience);
    }

    public CompletionStage<HttpResponse> show(HttpRequest request) {
        Query.of(request);
        return CompletableFuture.completedFuture(
                Answers.json(
                        200,
                        VersionView.of(admin.versions(), admin.clusterId()),
                        Answers.current(admin.isCurrent())));
    }

    public CompletionStage<HttpResponse> finish(HttpRequest request) {
        Query.of(request);
        return carrier.carry(
                        new Carrier.Wish(
                                "finish update",
                                "/api/v1/cluster/version",
                                "Retrying is safe: finishing an update twice has no further effect",
                                true),
                        admin.finishUpdate(),
                        VersionResource::refused)
                .thenApply(
                        versions -> Answers.json(200, VersionView.of(versions, admin.clusterId())));
    }

    private static Problem refused(Outcome.Refused<Versions> refused) {
        return new Problem(
                Code.CONFLICT,
                Carrier.sentence(refused.message()),
                "Update and start these nodes first. GET /api/v1/cluster/version lists each node's version.");
    }
}
