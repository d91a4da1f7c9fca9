package dev.belay.feature.status;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.decision.cluster.Disarming;
import dev.belay.http.Admitted;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /health}: live says that this process answers, ready that it can do its work. */
record HealthResource(ApiContext api) implements Resource {

    @Override
    public void register(RouteTable routes) {
        routes.onImmediate("live", this::live);
        routes.onImmediate("ready", this::ready);
    }

    private HttpResponse live(HttpRequest request) {
        Query.of(request);
        return Answers.json(200, Map.of("live", true));
    }

    private HttpResponse ready(HttpRequest request) {
        if (!Admitted.isIn(request)) {
            return isReady(request);
        }
        Query.of(request);
        var readiness = api.reader().readiness();
        var disarming = api.reader().cluster().disarming().map(Disarming::inWords);
        if (readiness.ready()) {
            var body = Json.MAPPER.<ObjectNode>valueToTree(readiness);
            body.put("disarmed", disarming.orElse(null));
            return Answers.json(200, body);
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
    private HttpResponse isReady(HttpRequest request) {
        Query.of(request);
        if (!api.reader().readiness().ready()) {
            throw new ProblemException(
                    Code.NOT_READY,
                    "This node is not ready.",
                    "Try again later, or use another node. Authenticate to see the reason.");
        }
        return Answers.json(200, Map.of("ready", true));
    }
}
