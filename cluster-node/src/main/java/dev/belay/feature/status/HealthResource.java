package dev.belay.feature.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.admin.Admin;
import dev.belay.decision.cluster.Disarming;
import dev.belay.http.Answers;
import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /health}: live says that this process answers, ready that it can do its work. */
public final class HealthResource {
    private final Admin admin;

    public HealthResource(Admin admin) {
        this.admin = admin;
    }

    public CompletionStage<HttpResponse> live(HttpRequest request) {
        Query.of(request);
        return CompletableFuture.completedFuture(Answers.json(200, Map.of("live", true)));
    }

    public CompletionStage<HttpResponse> ready(HttpRequest request) {
        Query.of(request);
        var readiness = admin.readiness();
        var disarming = admin.cluster().disarming().map(Disarming::inWords);
        if (readiness.ready()) {
            var body = Json.MAPPER.<ObjectNode>valueToTree(readiness);
            body.put("disarmed", disarming.orElse(null));
            return CompletableFuture.completedFuture(Answers.json(200, body));
        }
        var more = new LinkedHashMap<String, Object>();
        more.put("ready", false);
        more.put("why", readiness.why());
        more.put("node", readiness.node());
        more.put("journalLeader", readiness.journalLeader());
        more.put("disarmed", disarming);
        throw new ProblemException(
                new Problem(
                        Code.NOT_READY,
                        "Node %s is not ready: %s.".formatted(readiness.node(), readiness.why()),
                        "Try again later, or use another node. A node needs quorum to become ready.",
                        more));
    }

    /** Answers a caller whom this node does not know, and tells nothing else about the cluster. */
    public CompletionStage<HttpResponse> isReady(HttpRequest request) {
        Query.of(request);
        if (!admin.readiness().ready()) {
            throw new ProblemException(
                    Code.NOT_READY,
                    "This node is not ready.",
                    "Try again later, or use another node. Authenticate to see the reason.");
        }
        return CompletableFuture.completedFuture(Answers.json(200, Map.of("ready", true)));
    }
}
