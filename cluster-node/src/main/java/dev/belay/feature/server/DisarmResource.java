package dev.belay.feature.server;

import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterLife;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.entity.Reply;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import java.time.Duration;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /disarm} and {@code /arm}: automatic moves, off for a while and on again. */
record DisarmResource(ApiContext api) implements Resource {
    private static final int MOST_REASON = 200;
    private static final int MOST_BY = 60;

    @Override
    public void register(RouteTable routes) {
        routes.on("showDisarming", this::show);
        routes.on("disarm", this::disarm);
        routes.on("arm", this::arm);
    }

    private HttpResponse show(HttpRequest request) {
        Query.of(request);
        return Answers.json(200, DisarmView.of(api.reader().cluster()));
    }

    private HttpResponse disarm(HttpRequest request) {
        Query.of(request);
        var wish =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "forSeconds and reason",
                        fields ->
                                new ClusterInput.Disarm(
                                        Duration.ofSeconds(
                                                fields.number(
                                                        "forSeconds",
                                                        1,
                                                        (int) ClusterLife.LONGEST.toSeconds(),
                                                        Optional.empty())),
                                        fields.text("by", MOST_BY)
                                                .orElse(Caller.of(request).name()),
                                        fields.required(
                                                "reason",
                                                fields.text("reason", MOST_REASON),
                                                "a reason for disarming automatic failover")));
        return carry(
                Caller.of(request),
                "disarm",
                wish,
                "Retrying is safe: each request restarts the timer");
    }

    private HttpResponse arm(HttpRequest request) {
        Query.of(request);
        return carry(
                Caller.of(request),
                "arm",
                new ClusterInput.Arm(),
                "Retrying is safe: arming an armed cluster has no effect");
    }

    private HttpResponse carry(
            Caller caller, String what, ClusterInput.Request wish, String repeat) {
        var state =
                api.carrier()
                        .carry(
                                new Carrier.Wish(what, "/api/v1/disarm", repeat, true),
                                api.entities().request(wish, caller.asks(wish)),
                                DisarmResource::refused);
        return Answers.json(200, DisarmView.of(state));
    }

    private static Problem refused(Reply.Refused<ClusterState> refused) {
        return new Problem(
                Code.UNSUPPORTED,
                Carrier.sentence(refused.message()),
                "Correct the request and try again.");
    }
}
