package dev.belay.feature.drill;

import dev.belay.feature.server.NodeLookup;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /servers/{name}/drill}: starts a drill, and shows the last one. */
record DrillResource(ApiContext api, Drills drills) implements Resource {
    private static final String SWITCH_OFF = "switchOff";

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("beginDrill", this::drill);
        routes.onNamed("showDrill", this::lastDrill);
    }

    private HttpResponse drill(String name, HttpRequest request) {
        boolean mayBeOff = Query.of(request, SWITCH_OFF).flag(SWITCH_OFF, false);
        var server = new NodeLookup(api.reader()).server(name).name();
        var wish =
                new Carrier.Wish(
                        "Drill for server " + server,
                        "/api/v1/servers/%s/drill".formatted(server),
                        "Retrying is safe: only one drill runs at a time",
                        true);
        var drill =
                api.carrier()
                        .carry(
                                wish,
                                drills.beginDrill(server, mayBeOff),
                                Carrier.conflict(
                                        "The drill was not started. See the predicted outcome: belay what-if %s, or GET /api/v1/servers/%s/what-if."
                                                .formatted(server, server)));
        return Answers.json(202, DrillView.of(drill));
    }

    private HttpResponse lastDrill(String name, HttpRequest request) {
        Query.of(request);
        var server = new NodeLookup(api.reader()).server(name).name();
        var caller = Caller.of(request);
        return Answers.json(
                200,
                drills.lastDrill(server)
                        .map(drill -> DrillView.of(drill.only(caller::mayAskFor)))
                        .orElseGet(() -> DrillView.none(server)));
    }
}
