package dev.belay.feature.server;

import dev.belay.decision.cluster.ClusterInput;
import dev.belay.decision.cluster.ClusterState;
import dev.belay.decision.cluster.ClusterStateMachine;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import java.time.Duration;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /disarm}, which temporarily disables automatic failover, and {@code /arm}, which
 * enables it again.
 */
record DisarmResource(ApiContext api) implements Resource {
    private static final int MAX_REASON_LENGTH = 200;
    private static final int MAX_REQUESTER_LENGTH = 60;

    @Override
    public void register(RouteTable routes) {
        routes.on("showDisarming", this::show);
        routes.on("disarm", this::disarm);
        routes.on("arm", this::arm);
    }

    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return Responses.json(200, DisarmView.of(api.reader().cluster()));
    }

    private HttpResponse disarm(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var command =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "forSeconds and reason",
                        fields ->
                                new ClusterInput.Disarm(
                                        Duration.ofSeconds(
                                                fields.number(
                                                        "forSeconds",
                                                        1,
                                                        (int)
                                                                ClusterStateMachine
                                                                        .MAX_DISARM_DURATION
                                                                        .toSeconds(),
                                                        Optional.empty())),
                                        fields.text("by", MAX_REQUESTER_LENGTH)
                                                .orElse(Caller.of(request).name()),
                                        fields.required(
                                                "reason",
                                                fields.text("reason", MAX_REASON_LENGTH),
                                                "a reason for disarming automatic failover")));
        return submit(
                Caller.of(request),
                "disarm",
                command,
                "Retrying is safe: each request restarts the timer");
    }

    private HttpResponse arm(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return submit(
                Caller.of(request),
                "arm",
                new ClusterInput.Arm(),
                "Retrying is safe: arming an armed cluster has no effect");
    }

    private HttpResponse submit(
            Caller caller, String operation, ClusterInput.Request command, String retryAdvice) {
        var state =
                api.replyAwaiter()
                        .await(
                                new ReplyAwaiter.RequestInfo(
                                        operation, "/api/v1/disarm", retryAdvice, true),
                                api.entities().request(command, caller.auditRecord(command)),
                                DisarmResource::toProblem);
        return Responses.json(200, DisarmView.of(state));
    }

    private static Problem toProblem(Reply.Refused<ClusterState> refusal) {
        return new Problem(
                Code.UNSUPPORTED,
                ReplyAwaiter.asSentence(refusal.message()),
                "Correct the request and try again.");
    }
}
