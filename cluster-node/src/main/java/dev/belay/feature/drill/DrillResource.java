package dev.belay.feature.drill;

import dev.belay.feature.server.NodeLookup;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /servers/{name}/drill}, which starts a drill or shows the server's last drill. A
 * drill tests failover by temporarily isolating the server.
 */
record DrillResource(ApiContext api, DrillService drills) implements Resource {
    private static final String POWER_OFF_PARAMETER = "switchOff";

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("beginDrill", this::beginDrill);
        routes.onWithPathParameter("showDrill", this::showLastDrill);
    }

    private HttpResponse beginDrill(String serverName, HttpRequest request) {
        boolean allowPowerOff =
                QueryParameters.parseAndValidate(request, POWER_OFF_PARAMETER)
                        .flag(POWER_OFF_PARAMETER, false);
        var server = new NodeLookup(api.reader()).server(serverName).name();
        var requestInfo =
                new ReplyAwaiter.RequestInfo(
                        "Drill for server " + server,
                        "/api/v1/servers/%s/drill".formatted(server),
                        "Retrying is safe: only one drill runs at a time",
                        true);
        var drill =
                api.replyAwaiter()
                        .await(
                                requestInfo,
                                drills.beginDrill(server, allowPowerOff),
                                ReplyAwaiter.asConflict(
                                        "The drill was not started. See the predicted outcome: belay what-if %s, or GET /api/v1/servers/%s/what-if."
                                                .formatted(server, server)));
        api.tasks().recordDone(request, "Start a drill of " + server, Optional.empty());
        return Responses.json(202, DrillView.of(drill));
    }

    private HttpResponse showLastDrill(String serverName, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var server = new NodeLookup(api.reader()).server(serverName).name();
        var caller = Caller.of(request);
        return Responses.json(
                200,
                drills.lastDrill(server)
                        .map(drill -> DrillView.of(drill.restrictedTo(caller::canAccess)))
                        .orElseGet(() -> DrillView.none(server)));
    }
}
