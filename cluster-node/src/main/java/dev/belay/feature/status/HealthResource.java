package dev.belay.feature.status;

import dev.belay.decision.cluster.DisarmPeriod;
import dev.belay.decision.status.Concern;
import dev.belay.http.ApiContext;
import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Reauthentication;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import tools.jackson.databind.node.ObjectNode;

/**
 * Serves {@code /health}. The liveness check succeeds whenever this process responds. The readiness
 * check succeeds only if the node can do its work, which requires a quorum. For authenticated
 * callers, the readiness response also shows whether automatic failover is disarmed (switched off).
 */
record HealthResource(ApiContext api) implements Resource {

    @Override
    public void register(RouteTable routes) {
        routes.onNonBlocking("live", this::checkLiveness);
        routes.onNonBlocking("ready", this::checkReadiness);
    }

    private HttpResponse checkLiveness(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return Responses.json(200, Map.of("live", true));
    }

    private HttpResponse checkReadiness(HttpRequest request) {
        if (!Reauthentication.isAuthenticated(request)) {
            return checkReadinessWithoutDetails(request);
        }
        QueryParameters.parseAndValidate(request);
        var readiness = api.reader().readiness();
        var disarmDescription = api.reader().cluster().disarmPeriod().map(DisarmPeriod::describe);
        if (readiness.ready()) {
            var body = Json.MAPPER.<ObjectNode>valueToTree(readiness);
            body.put("disarmed", disarmDescription.orElse(null));
            return Responses.json(200, body);
        }
        var details = new LinkedHashMap<String, Object>();
        details.put("ready", false);
        details.put("why", readiness.reason());
        details.put("node", readiness.node());
        details.put("journalLeader", readiness.journalLeader());
        details.put("disarmed", disarmDescription);
        throw new ProblemException(
                new Problem(
                        Code.NOT_READY,
                        "Node %s is not ready: %s.".formatted(readiness.node(), readiness.reason()),
                        api.reader()
                                .exclusion()
                                .map(Concern::remedy)
                                .orElse(
                                        "Try again later, or use another node. A node needs quorum to become ready."),
                        details));
    }

    private HttpResponse checkReadinessWithoutDetails(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        if (!api.reader().readiness().ready()) {
            throw new ProblemException(
                    Code.NOT_READY,
                    "This node is not ready.",
                    "Try again later, or use another node. Authenticate to see the reason.");
        }
        return Responses.json(200, Map.of("ready", true));
    }
}
